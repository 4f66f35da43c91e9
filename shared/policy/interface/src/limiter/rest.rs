//! Leaving whoever counts alone after it was silent.

use std::sync::atomic::{AtomicU64, Ordering};

/// After somebody has let a request wait in vain, how long until one more request tries it.
const REST_MS: u64 = 1000;

/// Remembers that no answer came, so that requests do not all wait to learn it. Shared by workers, without a lock.
#[derive(Debug, Default)]
pub struct Rest {
    /// 0 while answers come.
    until_ms: AtomicU64,
}

impl Rest {
    /// Whether a request may wait for an answer. Of many that come during a silence, one may each second.
    ///
    /// Times are milliseconds of any clock, always the same.
    #[must_use]
    pub fn may_wait(&self, now_ms: u64) -> bool {
        let until_ms = self.until_ms.load(Ordering::Acquire);
        let next_ms = now_ms.saturating_add(REST_MS);
        let (success, failure) = (Ordering::AcqRel, Ordering::Relaxed);
        until_ms == 0
            || until_ms <= now_ms
                && self
                    .until_ms
                    .compare_exchange(until_ms, next_ms, success, failure)
                    .is_ok()
    }

    /// A request has waited in vain.
    pub fn begin(&self, now_ms: u64) {
        let until_ms = now_ms.saturating_add(REST_MS);
        self.until_ms.store(until_ms, Ordering::Release);
    }

    /// An answer has come.
    pub fn end(&self) {
        // Read first: while answers come, nobody writes what all workers read.
        if self.until_ms.load(Ordering::Acquire) != 0 {
            self.until_ms.store(0, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_waits_during_a_silence_but_one_each_second() {
        let rest = Rest::default();
        assert!(rest.may_wait(10) && rest.may_wait(10));
        rest.begin(300);
        assert!(!rest.may_wait(1299));
        assert!(rest.may_wait(1300), "one tries");
        assert!(!rest.may_wait(1300), "only one");
        assert!(rest.may_wait(2300), "the next one");
        rest.end();
        assert!(rest.may_wait(2310) && rest.may_wait(2310));
    }
}
