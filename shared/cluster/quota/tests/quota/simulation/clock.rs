//! Clocks that run too fast or too slow, from any origin.

use super::random::Random;

/// The most by which a clock's rate is wrong, in millionths.
const DRIFT_MILLIONTHS: u64 = 1000;

/// The clock of one machine. Real time is in microseconds, its own in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    origin_us: u64,
    /// Its microseconds in a million real ones.
    rate: u64,
}

impl Clock {
    pub(crate) fn random(random: &mut Random) -> Self {
        Self {
            origin_us: random.within(0, 1 << 40),
            rate: 1_000_000 - DRIFT_MILLIONTHS + random.within(0, 2 * DRIFT_MILLIONTHS),
        }
    }

    pub(crate) fn ms(&self, real_us: u64) -> u64 {
        (self.origin_us + real_us * self.rate / 1_000_000) / 1000
    }

    /// The first real instant at which the clock shows `ms`.
    pub(crate) fn real_us(&self, ms: u64) -> u64 {
        ((ms * 1000).saturating_sub(self.origin_us) * 1_000_000).div_ceil(self.rate)
    }
}
