//! Edge-local rate limiter, and its monotonic clock.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use tidegate_policy::{Decision, LimitCheck, LimitRequest, Limiter, LocalLimiter, Receipt};

/// Tolerated difference between the two clocks, which are not read at the same instant.
const JITTER_MS: u64 = 100;

/// A monotonic clock. With the system clock, setting the time back an hour would extend a window by
/// an hour.
#[derive(Clone, Debug)]
pub struct MonotonicClock {
    origin: Instant,
    /// The origin in milliseconds since 1970.
    origin_ms: u64,
    /// The origin used for wall-clock times, updated when the system clock diverges.
    wall_origin_ms: Arc<AtomicU64>,
}

impl MonotonicClock {
    /// Begins at 0.
    #[must_use]
    pub fn start() -> Self {
        let origin_ms = unix_ms();
        Self {
            origin: Instant::now(),
            origin_ms,
            wall_origin_ms: Arc::new(AtomicU64::new(origin_ms)),
        }
    }

    /// Milliseconds since the start.
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Converts an instant of this clock to Unix milliseconds. The result is stable until the
    /// system clock diverges by 100 ms, because it was set or has drifted.
    #[must_use]
    pub fn to_unix_ms(&self, at_ms: u64) -> u64 {
        let origin_ms = unix_ms().saturating_sub(self.now_ms());
        self.wall_origin(origin_ms).saturating_add(at_ms)
    }

    /// Returns the origin to use, given that the system clock implies `found_ms`.
    fn wall_origin(&self, found_ms: u64) -> u64 {
        let wall_ms = self.wall_origin_ms.load(Ordering::Relaxed);
        if found_ms.abs_diff(wall_ms) <= JITTER_MS {
            return wall_ms;
        }
        // The first thread to notice sets the value for all.
        let order = Ordering::Relaxed;
        let origin = &self.wall_origin_ms;
        match origin.compare_exchange(wall_ms, found_ms, order, order) {
            Ok(_) => found_ms,
            Err(decided) => decided,
        }
    }
}

fn unix_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    u64::try_from(since.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}

/// Counts in the memory of one edge, unaffected by changes to the system clock.
#[derive(Debug)]
pub struct EdgeLimiter {
    counters: LocalLimiter,
    clock: MonotonicClock,
}

impl EdgeLimiter {
    /// Creates a limiter that keeps about `keys_max` counters at most.
    #[must_use]
    pub fn new(keys_max: usize) -> Self {
        Self {
            counters: LocalLimiter::new(keys_max),
            clock: MonotonicClock::start(),
        }
    }

    /// As [`Limiter::take`]: never waits.
    #[must_use]
    pub fn take_now(&self, request: &LimitRequest<'_>) -> Decision {
        self.reserve_now(request).0
    }

    /// As [`Limiter::reserve`]: never waits.
    #[must_use]
    pub fn reserve_now(&self, request: &LimitRequest<'_>) -> (Decision, Option<Receipt>) {
        let (mut decision, receipt) = self.counters.reserve_now(&self.timed(request));
        if let Some(standing) = &mut decision.status {
            let at_ms = standing.reset_ms.saturating_sub(self.clock.origin_ms);
            standing.reset_ms = self.clock.to_unix_ms(at_ms);
        }
        (decision, receipt)
    }

    /// As [`Limiter::charge`]: never waits.
    #[must_use]
    pub fn charge_now(&self, request: &LimitRequest<'_>) -> Duration {
        self.counters.charge_now(&self.timed(request))
    }

    /// Returns the request with the monotonic clock's time, as Unix time, since windows may follow
    /// the calendar.
    fn timed<'a>(&self, request: &LimitRequest<'a>) -> LimitRequest<'a> {
        LimitRequest {
            now_ms: self.clock.origin_ms.saturating_add(self.clock.now_ms()),
            ..*request
        }
    }
}

impl Limiter for EdgeLimiter {
    fn take(&self, request: &LimitRequest<'_>) -> LimitCheck {
        LimitCheck::Decided(self.take_now(request))
    }

    fn charge(&self, request: &LimitRequest<'_>) -> LimitCheck<Duration> {
        LimitCheck::Decided(self.charge_now(request))
    }

    fn reserve(&self, request: &LimitRequest<'_>) -> LimitCheck<(Decision, Option<Receipt>)> {
        LimitCheck::Decided(self.reserve_now(request))
    }

    fn settle(&self, key: &str, receipt: Receipt, reserved: u64, used: u64) {
        self.counters.settle(key, receipt, reserved, used);
    }
}

#[cfg(test)]
mod tests {
    use std::thread::sleep;

    use tidegate_policy::{Mode, Unreachable, Window};

    use super::*;

    /// Returns a request that arrived at `now_ms` on the system clock.
    fn request(length_ms: u64, now_ms: u64) -> LimitRequest<'static> {
        LimitRequest {
            key: "key",
            secret: None,
            tenant: "api",
            limit: 1,
            window: Window::Millis(length_ms),
            weight: 1,
            now_ms,
            mode: Mode::Local,
            unreachable: Unreachable::Open,
        }
    }

    #[test]
    fn a_window_ends_in_time_although_the_clock_was_put_back() {
        let limiter = EdgeLimiter::new(64);
        let now_ms = unix_ms();
        assert!(limiter.take_now(&request(50, now_ms)).is_allowed);
        let started = Instant::now();
        let an_hour_ago = request(50, now_ms - 3_600_000);
        while !limiter.take_now(&an_hour_ago).is_allowed {
            assert!(started.elapsed() < Duration::from_secs(60));
            sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn a_clock_that_drifts_is_followed_in_steps() {
        let clock = MonotonicClock::start();
        let origin_ms = clock.origin_ms;
        for (found, shown) in [(1, 0), (100, 0), (101, 101), (102, 101), (1, 101), (0, 0)] {
            let found_ms = origin_ms + found;
            assert_eq!(clock.wall_origin(found_ms), origin_ms + shown, "{found}");
        }
    }

    #[test]
    fn reset_time_is_stable_across_requests() {
        let limiter = EdgeLimiter::new(64);
        let before_ms = unix_ms();
        let reset_ms = |now_ms| {
            let decision = limiter.take_now(&request(60_000, now_ms));
            decision.status.map_or(0, |standing| standing.reset_ms)
        };
        // A request may have waited for its body.
        let first_ms = reset_ms(before_ms - 20_000);
        assert!((before_ms + 59_000..before_ms + 90_000).contains(&first_ms));
        assert_eq!(reset_ms(before_ms), first_ms);
    }
}
