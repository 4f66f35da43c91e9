//! Backoff after a counter's owner stops responding.

use std::sync::atomic::{AtomicU64, Ordering};

/// Time after a timeout until one request probes the owner again.
const BACKOFF_MS: u64 = 1000;

/// Remembers a timeout, so that later requests do not all wait for one. Shared by workers without a
/// lock.
#[derive(Debug, Default)]
pub struct OwnerBackoff {
    /// 0 while the owner responds.
    until_ms: AtomicU64,
}

impl OwnerBackoff {
    /// Whether a request may wait for the owner. During a backoff, one request per second may.
    ///
    /// Times are in milliseconds of any one consistent clock.
    #[must_use]
    pub fn may_wait(&self, now_ms: u64) -> bool {
        let until_ms = self.until_ms.load(Ordering::Acquire);
        let next_ms = now_ms.saturating_add(BACKOFF_MS);
        let (success, failure) = (Ordering::AcqRel, Ordering::Relaxed);
        until_ms == 0
            || until_ms <= now_ms
                && self
                    .until_ms
                    .compare_exchange(until_ms, next_ms, success, failure)
                    .is_ok()
    }

    /// Records a timeout.
    pub fn record_timeout(&self, now_ms: u64) {
        let until_ms = now_ms.saturating_add(BACKOFF_MS);
        self.until_ms.store(until_ms, Ordering::Release);
    }

    /// Records a response.
    pub fn record_response(&self) {
        // Read first, to avoid writing to a value that all workers read while the owner is healthy.
        if self.until_ms.load(Ordering::Acquire) != 0 {
            self.until_ms.store(0, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_one_probe_per_second_during_backoff() {
        let backoff = OwnerBackoff::default();
        assert!(backoff.may_wait(10) && backoff.may_wait(10));
        backoff.record_timeout(300);
        assert!(!backoff.may_wait(1299));
        assert!(backoff.may_wait(1300), "one tries");
        assert!(!backoff.may_wait(1300), "only one");
        assert!(backoff.may_wait(2300), "the next one");
        backoff.record_response();
        assert!(backoff.may_wait(2310) && backoff.may_wait(2310));
    }
}
