//! Estimates how many tokens an edge should lease.

/// Recent token usage of a counter, in equal intervals.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Demand {
    /// Total usage at the last poll.
    seen: u64,
    /// Usage in the interval before that poll.
    last: u64,
}

impl Demand {
    /// Starts the next interval. `used` is a running total.
    pub(super) fn next_interval(&mut self, used: u64) {
        self.last = used.saturating_sub(self.seen);
        self.seen = used;
    }

    /// Estimates the demand until the next grant: the usage of the last interval or, if higher,
    /// that of the current one plus the waiting requests.
    pub(super) fn expected(&self, used: u64, waiting: u64) -> u64 {
        let recent = used.saturating_sub(self.seen).saturating_add(waiting);
        self.last.max(recent)
    }
}
