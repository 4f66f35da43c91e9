//! How many tokens requests wait for.

use super::tokens::AGAIN_MS;

/// Longer than a request waits before it asks again.
const INTERVAL_MS: u64 = AGAIN_MS * 3 / 2;

/// The weight of all requests that wait.
///
/// Nobody says when a client goes away. But who waits asks again in time, so what was not renewed for an interval is
/// gone.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Waiting {
    since_ms: u64,
    /// Who asked in this interval.
    fresh: u64,
    /// Who asked in the one before.
    older: u64,
}

impl Waiting {
    /// Adds a request that begins to wait, or goes on.
    pub(super) fn join(&mut self, weight: u64, now_ms: u64) {
        self.count(now_ms);
        self.fresh = self.fresh.saturating_add(weight);
    }

    /// Removes a request that asks again.
    pub(super) fn leave(&mut self, weight: u64) {
        let older = weight.min(self.older);
        self.older -= older;
        self.fresh = self.fresh.saturating_sub(weight - older);
    }

    /// Forgets who went away, and returns the weight of the others.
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
