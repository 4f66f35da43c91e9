//! How many tokens an edge should have in hand.

/// How the tokens of a counter were used lately, in equal intervals.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Demand {
    /// Tokens used at the last look.
    seen: u64,
    /// Tokens used in the interval before it.
    last: u64,
}

impl Demand {
    /// Begins the next interval. `used` is a running total.
    pub(super) fn look(&mut self, used: u64) {
        self.last = used.saturating_sub(self.seen);
        self.seen = used;
    }

    /// The tokens that the time until the next answer may take: what the last whole interval took, or this one so
    /// far together with what waits, if that is more already.
    pub(super) fn expected(&self, used: u64, waiting: u64) -> u64 {
        let recent = used.saturating_sub(self.seen).saturating_add(waiting);
        self.last.max(recent)
    }
}
