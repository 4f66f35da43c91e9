//! Exponential backoff.

use std::time::Duration;

/// The delays between the attempts of something that keeps failing. Each is twice the one before, up to a maximum.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    jitter: (f64, f64),
    failures: u32,
}

impl Backoff {
    /// Returns one without jitter that has seen no failure.
    #[must_use]
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self {
            first,
            max,
            jitter: (1.0, 1.0),
            failures: 0,
        }
    }

    /// Multiplies each delay by a random factor from `low` to `high`, so that clients which fail together do not retry together.
    #[must_use]
    pub const fn with_jitter(self, low: f64, high: f64) -> Self {
        Self {
            jitter: (low, high),
            ..self
        }
    }

    /// Counts a failure, and returns the time to wait after it.
    pub fn next_delay(&mut self) -> Duration {
        self.next_delay_up_to(self.max)
    }

    /// Like [`Self::next_delay`], with another maximum for this failure.
    pub fn next_delay_up_to(&mut self, max: Duration) -> Duration {
        let delay = self
            .first
            .saturating_mul(1 << self.failures.min(20))
            .min(max);
        self.failures = self.failures.saturating_add(1);
        delay.mul_f64(rand::random_range(self.jitter.0..=self.jitter.1))
    }

    /// Returns the number of failures since the last reset.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.failures
    }

    /// Starts again from the first delay, after a success.
    pub const fn reset(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(5));

    #[test]
    fn delays_double_up_to_the_maximum_until_a_reset() {
        let mut backoff = BACKOFF;
        assert_eq!(
            [0; 5].map(|_| backoff.next_delay().as_secs()),
            [1, 2, 4, 5, 5]
        );
        assert_eq!(
            backoff.next_delay_up_to(Duration::from_secs(60)).as_secs(),
            32
        );
        assert!((0..100).all(|_| backoff.next_delay().as_secs() == 5));
        backoff.reset();
        assert_eq!(backoff.next_delay().as_secs(), 1);
    }

    #[test]
    fn jitter_spreads_delays_within_its_bounds() {
        let delays = [0; 100].map(|_| BACKOFF.with_jitter(0.5, 1.0).next_delay().as_millis());
        assert!(delays.iter().all(|delay| (500..=1000).contains(delay)));
        assert!(delays.iter().min() < delays.iter().max());
    }
}
