//! Time ranges and buckets of queries.

use tidegate_model::timestamp;
use tidegate_wire::analytics::INTERVAL_MS;

use crate::{
    InvalidQuery,
    schema::{DAY_MS, HOUR_MS, MINUTE_MS},
};

/// The periods that the embedded store sums rollups over. Each divides the next, and a day.
pub(crate) const PERIODS_MS: [u64; 4] = [INTERVAL_MS, MINUTE_MS, COARSE_MS, 3 * HOUR_MS];

/// The resolution of ranges that start more than [`FINE_AGE_MS`] ago. Shorter periods are deleted.
pub(crate) const COARSE_MS: u64 = 15 * MINUTE_MS;
pub(crate) const FINE_AGE_MS: u64 = 25 * HOUR_MS;

const RANGE_MAX_MS: u64 = 400 * DAY_MS;
const BUCKETS_DEFAULT: u64 = 100;
const BUCKETS_MAX: u64 = 1000;
/// The default lengths of buckets, in seconds.
const INTERVALS_S: [u64; 14] = [
    10, 30, 60, 120, 300, 900, 1800, 3600, 10_800, 21_600, 43_200, 86_400, 172_800, 604_800,
];

/// A range whose ends and interval are multiples of what is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Range {
    pub from_ms: u64,
    pub to_ms: u64,
    /// 0 without buckets.
    pub interval_ms: u64,
}

impl Range {
    /// Applies the defaults and limits of `QueryAnalyticsRequest`. `interval_ms` is `None` for no
    /// buckets.
    pub(crate) fn new(
        (from_ms, to_ms): (u64, u64),
        interval_ms: Option<u64>,
        resolution_ms: u64,
        now_ms: u64,
    ) -> Result<Self, InvalidQuery> {
        let to_ms = if to_ms == 0 { now_ms } else { to_ms };
        let from_ms = match from_ms {
            0 => to_ms.saturating_sub(HOUR_MS),
            _ => from_ms,
        };
        if from_ms >= to_ms || to_ms - from_ms > RANGE_MAX_MS {
            let expected = "a time before the end, and at most 400 days before it";
            return Err(InvalidQuery::new("from_ms", expected));
        }
        if to_ms > now_ms + RANGE_MAX_MS {
            return Err(InvalidQuery::new("to_ms", "milliseconds since 1970"));
        }
        let is_old = from_ms + FINE_AGE_MS < now_ms;
        let resolution_ms = if is_old { COARSE_MS } else { resolution_ms };
        let from_ms = from_ms - from_ms % resolution_ms;
        let to_ms = to_ms.next_multiple_of(resolution_ms);
        // Buckets start at multiples of their length, which can take one more.
        let shortest = |buckets: u64| (to_ms - from_ms).div_ceil(buckets - 1);
        let interval_ms = interval_ms.map_or(0, |requested| {
            let mut defaults = INTERVALS_S.into_iter().map(|seconds| seconds * 1000);
            let chosen = match requested {
                0 => defaults.find(|interval| *interval >= shortest(BUCKETS_DEFAULT)),
                _ => None,
            };
            let chosen = chosen.unwrap_or(requested.clamp(shortest(BUCKETS_MAX), RANGE_MAX_MS));
            chosen.next_multiple_of(resolution_ms)
        });
        Ok(Self {
            from_ms,
            to_ms,
            interval_ms,
        })
    }

    /// Returns the start of each bucket.
    pub(crate) fn buckets(self) -> impl Iterator<Item = u64> {
        let first = self.from_ms.checked_rem(self.interval_ms);
        let first = first.map(|offset| self.from_ms - offset);
        std::iter::successors(first, move |time_ms| Some(time_ms + self.interval_ms))
            .take_while(move |time_ms| *time_ms < self.to_ms)
    }
}

/// Splits a range into the fewest whole periods: `(period, from, to)`. `periods_ms` ascends.
pub(crate) fn cover(from_ms: u64, to_ms: u64, periods_ms: &[u64]) -> Vec<(u64, u64, u64)> {
    let Some((&period, shorter)) = periods_ms.split_last().filter(|_| from_ms < to_ms) else {
        return Vec::new();
    };
    let (start, end) = (from_ms.next_multiple_of(period), to_ms - to_ms % period);
    if start >= end {
        return cover(from_ms, to_ms, shorter);
    }
    let (before, after) = (cover(from_ms, start, shorter), cover(end, to_ms, shorter));
    [before, vec![(period, start, end)], after].concat()
}

/// Returns the date of a time in UTC, as `2026-12-28`.
pub(crate) fn date(time_ms: u64) -> String {
    timestamp::utc(time_ms).map_or_else(|| "1970-01-01".to_owned(), |time| time.date().to_string())
}

/// Returns the start of the day that [`date`] has named.
pub(crate) fn parse_date(text: &str) -> Option<u64> {
    let date = text.trim_prefix('+');
    u64::try_from(timestamp::parse_rfc3339(&format!("{date}T00:00:00Z")).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 20_000 * DAY_MS + 12_345;

    fn range(age_ms: u64, interval_ms: u64) -> Range {
        Range::new((NOW - age_ms, 0), Some(interval_ms), INTERVAL_MS, NOW).unwrap()
    }

    #[test]
    fn buckets_are_bounded_and_cover_the_range() {
        for age_ms in [1, HOUR_MS, DAY_MS, 2 * DAY_MS, RANGE_MAX_MS] {
            for (interval_ms, most) in [(0, 100), (1, 1000), (u64::MAX, 3)] {
                let range = range(age_ms, interval_ms);
                let buckets: Vec<_> = range.buckets().collect();
                assert!(buckets.len() <= most, "{range:?}");
                assert!(buckets[0] <= NOW - age_ms, "{range:?}");
                assert!(buckets.last().unwrap() + range.interval_ms >= NOW);
            }
        }
        assert_eq!(range(DAY_MS, 0).interval_ms, COARSE_MS);
        assert_eq!(range(DAY_MS, 0).to_ms, NOW + 7655);
        assert_eq!(range(2 * DAY_MS, 1).interval_ms, COARSE_MS);
    }

    #[test]
    fn rejects_reversed_and_huge_ranges() {
        for ends in [(NOW, NOW), (1, NOW), (u64::MAX - 1, u64::MAX)] {
            assert!(Range::new(ends, None, INTERVAL_MS, NOW).is_err());
        }
    }

    #[test]
    fn cover_uses_the_longest_periods() {
        let parts = [(1, 7, 10), (10, 10, 100), (100, 100, 300), (1, 300, 302)];
        assert_eq!(cover(7, 302, &[1, 10, 100]), parts);
        assert_eq!(parse_date(&date(NOW)), Some(20_000 * DAY_MS));
    }
}
