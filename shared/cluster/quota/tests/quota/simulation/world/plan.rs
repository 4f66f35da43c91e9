//! The parameters of one simulation run.

use tidegate_quota::mode::Mode;

/// What a world is like.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) edges: usize,
    pub(crate) limit: u64,
    pub(crate) length_ms: u64,
    pub(crate) mode: Mode,
    /// Requests per second of all edges.
    pub(crate) requests_per_s: u64,
    /// The share of the first edge, in percent; the rest is even.
    pub(crate) first_percent: u64,
    pub(crate) weight_max: u64,
    /// Times of a message, in microseconds.
    pub(crate) delay_us: (u64, u64),
    /// Percent of messages lost, doubled, very late.
    pub(crate) trouble: u64,
    /// Time between two events such as a crash, a pause, a new owner or a new limit; 0 for none.
    pub(crate) misfortune_ms: u64,
    /// The rule that is missing.
    pub(crate) without: Option<Rule>,
}

/// Rules without which too many pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// A new owner takes all below the marks as spent.
    Marks,
    /// A new owner opens no short windows before those of the old one have ended.
    Quiet,
    /// Tokens are given only below a mark that was written.
    Reserve,
    /// An edge counts the time that remains from when it asked.
    FromSent,
    /// Tokens of the next window wait for its opening.
    Boundary,
}

impl Rule {
    pub(crate) const ALL: [Self; 5] = [
        Self::Marks,
        Self::Quiet,
        Self::Reserve,
        Self::FromSent,
        Self::Boundary,
    ];
}
