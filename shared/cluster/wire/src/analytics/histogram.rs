//! The bins of latency histograms: 16 of equal width for each power of two of microseconds.
//!
//! Every histogram has the same bins, so merging loses nothing. They are stored, and must never
//! change.

const SUB_BITS: u32 = 4;
const SUB_BINS: u32 = 1 << SUB_BITS;

/// Longer latencies, from 71 minutes on, are counted as this one.
const MICROS_MAX: u64 = u32::MAX as u64;

/// The number of bins.
pub const BINS: usize = 464;

/// Returns the bin of a latency.
#[must_use]
pub fn bin(micros: u64) -> u32 {
    let micros = u32::try_from(micros.min(MICROS_MAX)).unwrap_or(u32::MAX);
    let shift = (micros | SUB_BINS).ilog2() - SUB_BITS;
    shift * SUB_BINS + (micros >> shift)
}

/// Returns the middle of a bin in microseconds, which is within 3.2 % of every latency in it.
#[must_use]
pub fn midpoint(bin: u32) -> f64 {
    let shift = (bin / SUB_BINS).saturating_sub(1);
    let width = f64::from(shift).exp2();
    f64::from(bin - shift * SUB_BINS) * width + (width - 1.0) / 2.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn midpoint_is_close_to_every_latency_of_its_bin() {
        let powers = (12..32).flat_map(|power| [(1 << power) - 1, 1 << power, 3 << (power - 1)]);
        for micros in (0..5000_u32).chain(powers) {
            let error = (midpoint(bin(micros.into())) - f64::from(micros)).abs();
            assert!(error <= f64::from(micros) * 0.032, "{micros}");
        }
    }

    #[test]
    fn stored_bins_keep_their_meaning() {
        let bins = [0, 31, 32, 1000, 1_000_000, u64::MAX].map(bin);
        assert_eq!(bins, [0, 31, 32, 111, 270, 463]);
        assert_eq!(bins[5] as usize, BINS - 1);
    }
}
