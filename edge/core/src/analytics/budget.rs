//! Limits the rate of log records with the generic cell rate algorithm.
//!
//! Unlike a counter per second, it spreads the records evenly when there is more traffic than the
//! rate, and a rejection writes no memory that threads share.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tidegate_fair_share::Owner;

/// Ordinary records may be ahead of the rate by this much, so that a short burst is complete.
const BURST_US: u64 = 2_000_000;
/// What only preferred records may use beyond the burst.
const RESERVE_US: u64 = 1_000_000;

/// One API may use the reserve at the rate divided by this.
const RESERVE_SHARES: u64 = 8;
/// APIs are hashed to this many shares, so that no lock is needed.
const SLOTS: usize = 1024;

/// A rate that all threads share.
#[derive(Debug)]
pub(super) struct Budget {
    /// The time that one record uses; `None` if the rate is 0.
    cost_us: Option<u64>,
    /// The Unix time up to which the budget is spent.
    spent_until_us: AtomicU64,
    /// The same for each API's share of the reserve.
    shares: Box<[AtomicU64]>,
}

impl Budget {
    pub(super) fn new(per_second: u32) -> Self {
        Self {
            cost_us: 1_000_000_u64.checked_div(per_second.into()),
            spent_until_us: AtomicU64::new(0),
            shares: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(),
        }
    }

    /// Takes one record from the budget, if it has one. A record that is `preferred` for an API may use its share of the reserve.
    #[inline]
    pub(super) fn take(&self, now_ms: u64, preferred: Option<&str>) -> bool {
        let Some(cost_us) = self.cost_us else {
            return false;
        };
        let now_us = now_ms.saturating_mul(1000);
        spend(&self.spent_until_us, now_us, cost_us, BURST_US)
            || preferred.is_some_and(|api| {
                let share = &self.shares[Owner::of(api).index(SLOTS)];
                spend(
                    share,
                    now_us,
                    (cost_us * RESERVE_SHARES).min(RESERVE_US),
                    RESERVE_US,
                ) && spend(&self.spent_until_us, now_us, cost_us, BURST_US + RESERVE_US)
            })
    }
}

#[inline]
fn spend(spent_until_us: &AtomicU64, now_us: u64, cost_us: u64, ahead_max: u64) -> bool {
    let spend = |spent_until: u64| match spent_until.saturating_sub(now_us) {
        ahead if ahead + cost_us <= ahead_max => Some(now_us + ahead + cost_us),
        // The clock was set back.
        ahead if ahead > 2 * (BURST_US + RESERVE_US) => Some(now_us + ahead_max),
        _ => None,
    };
    spent_until_us.try_update(Relaxed, Relaxed, spend).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn taken(budget: &Budget, now_ms: u64, is_preferred: bool) -> usize {
        let attempts =
            (0..1000).filter(|api| budget.take(now_ms, is_preferred.then_some(&api.to_string())));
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

    #[test]
    fn one_api_cannot_use_up_the_reserve() {
        let budget = Budget::new(80);
        assert_eq!(
            (0..1000)
                .filter(|_| budget.take(NOW_MS, Some("busy")))
                .count(),
            160 + 10
        );
        assert!(budget.take(NOW_MS, Some("quiet")));
    }
}
