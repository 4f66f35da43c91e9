//! Estimates how many tokens an edge should lease.

/// Recent token usage of a counter, in equal intervals.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Demand {
    /// Total usage at the last poll.
    seen: u64,
    /// Usage in the interval before that poll.
    last: u64,
    polled_ms: u64,
}

impl Demand {
    /// Starts the next interval. `used` is a running total.
    pub(super) fn next_interval(&mut self, used: u64, interval_ms: u64, now_ms: u64) {
        // The poll for the next window comes early. The rest of its interval lies in the previous one.
        let rest_ms = interval_ms.saturating_sub(now_ms.saturating_sub(self.polled_ms));
        let rest = self.last.saturating_mul(rest_ms) / interval_ms;
        self.last = used.saturating_sub(self.seen).saturating_add(rest);
        (self.seen, self.polled_ms) = (used, now_ms);
    }

    /// Estimates the demand until the next grant: the usage of the last interval or, if higher,
    /// that of the current one plus the waiting requests.
    pub(super) fn expected(&self, used: u64, waiting: u64) -> u64 {
        let recent = used.saturating_sub(self.seen).saturating_add(waiting);
        self.last.max(recent)
    }
}
