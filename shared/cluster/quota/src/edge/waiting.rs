//! Tracks the weight of waiting requests.

use super::tokens::RETRY_MS;

/// Longer than a request waits before it retries.
const INTERVAL_MS: u64 = RETRY_MS * 3 / 2;

/// Total weight of the waiting requests.
///
/// Client disconnects are not signalled. But a waiting request retries regularly, so weight that is
/// not renewed within an interval is dropped.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Waiting {
    since_ms: u64,
    /// Weight added in this interval.
    fresh: u64,
    /// Weight added in the previous interval.
    older: u64,
}

impl Waiting {
    /// Adds a request that starts or continues waiting.
    pub(super) fn join(&mut self, weight: u64, now_ms: u64) {
        self.count(now_ms);
        self.fresh = self.fresh.saturating_add(weight);
    }

    /// Removes a request that retries.
    pub(super) fn leave(&mut self, weight: u64) {
        let older = weight.min(self.older);
        self.older -= older;
        self.fresh = self.fresh.saturating_sub(weight - older);
    }

    /// Drops abandoned requests and returns the weight of the rest.
    pub(super) fn count(&mut self, now_ms: u64) -> u64 {
        let intervals = now_ms.saturating_sub(self.since_ms) / INTERVAL_MS;
        if intervals > 0 {
            self.older = if intervals == 1 { self.fresh } else { 0 };
            self.fresh = 0;
            self.since_ms = now_ms;
        }
        self.weight()
    }

    pub(super) fn weight(&self) -> u64 {
        self.fresh.saturating_add(self.older)
    }
}
