//! The limit on token requests, which any caller can cause by sending an arbitrary code.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// 20 requests per second.
const INTERVAL: Duration = Duration::from_millis(50);
const BURST: u32 = 100;

/// A token bucket, stored as the time at which it is full again.
#[derive(Debug, Default)]
pub(crate) struct RateLimit {
    full_at: Mutex<Option<Instant>>,
}

impl RateLimit {
    pub(crate) fn try_acquire(&self, now: Instant) -> bool {
        let mut full_at = self.full_at.lock().unwrap_or_else(PoisonError::into_inner);
        let next = full_at.map_or(now, |full_at| full_at.max(now)) + INTERVAL;
        let is_allowed = next <= now + INTERVAL * BURST;
        if is_allowed {
            *full_at = Some(next);
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_a_burst_and_then_the_rate() {
        let (limit, start) = (RateLimit::default(), Instant::now());
        let allowed = |seconds| {
            let now = start + Duration::from_secs(seconds);
            (0..1000).filter(|_| limit.try_acquire(now)).count()
        };
        assert_eq!([allowed(0), allowed(1), allowed(3600)], [100, 20, 100]);
    }
}
