//! Limits the rate of log records with the generic cell rate algorithm.
//!
//! Unlike a counter per second, it spreads the records evenly when there is more traffic than the
//! rate, and a rejection writes no memory that threads share.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Ordinary records may be ahead of the rate by this much, so that a short burst is complete.
const BURST_US: u64 = 2_000_000;
/// What only preferred records may use beyond the burst.
const RESERVE_US: u64 = 1_000_000;

/// A rate that all threads share.
#[derive(Debug)]
pub(super) struct Budget {
    /// The time that one record uses; `None` if the rate is 0.
    cost_us: Option<u64>,
    /// The Unix time up to which the budget is spent.
    spent_until_us: AtomicU64,
}

impl Budget {
    pub(super) fn new(per_second: u32) -> Self {
        Self {
            cost_us: 1_000_000_u64.checked_div(per_second.into()),
            spent_until_us: AtomicU64::new(0),
        }
    }

    /// Takes one record from the budget, if it has one.
    #[inline]
    pub(super) fn take(&self, now_ms: u64, is_preferred: bool) -> bool {
        let Some(cost_us) = self.cost_us else {
            return false;
        };
        let now_us = now_ms.saturating_mul(1000);
        let ahead_max = BURST_US + if is_preferred { RESERVE_US } else { 0 };
        let spend = |spent_until: u64| match spent_until.saturating_sub(now_us) {
            ahead if ahead + cost_us <= ahead_max => Some(now_us + ahead + cost_us),
            // The clock was set back.
            ahead if ahead > 2 * (BURST_US + RESERVE_US) => Some(now_us + BURST_US),
            _ => None,
        };
        let spent_until = &self.spent_until_us;
        spent_until.fetch_update(Relaxed, Relaxed, spend).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn taken(budget: &Budget, now_ms: u64, is_preferred: bool) -> usize {
        let attempts = (0..1000).filter(|_| budget.take(now_ms, is_preferred));
        attempts.count()
    }

    #[test]
    fn allows_a_burst_and_then_spreads_records_evenly() {
        let budget = Budget::new(100);
        assert_eq!(taken(&budget, NOW_MS, false), 200);
        for elapsed in 1..=1000 {
            let expected = usize::from(elapsed % 10 == 0);
            assert_eq!(taken(&budget, NOW_MS + elapsed, false), expected);
        }
        assert_eq!(taken(&budget, NOW_MS + 1000, true), 100);
    }

    #[test]
    fn continues_after_the_clock_is_set_back() {
        let budget = Budget::new(100);
        taken(&budget, NOW_MS, false);
        taken(&budget, NOW_MS - 3_600_000, false);
        assert_eq!(taken(&budget, NOW_MS - 3_599_000, false), 100);
    }

    #[test]
    fn zero_allows_nothing() {
        assert_eq!(taken(&Budget::new(0), NOW_MS, true), 0);
    }
}
