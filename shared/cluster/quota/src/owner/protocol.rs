//! The inputs and effects of the owner's state machine.

#[cfg(doc)]
use super::state::Books;
use crate::{CounterId, EdgeId, Grant, GroupId, Report, TenantId};

/// How a node came to own a shard.
#[derive(Clone, Copy, Debug)]
pub struct Tenure {
    /// Number of the change of owners that gave the shard to this node; below 2²⁴. Windows are
    /// numbered after it, so a node that restarts needs a new one.
    pub epoch: u64,
    /// Whether another node may have owned the shard before, however briefly.
    pub is_inherited: bool,
    /// The most by which the times of the marks may be wrong, because the clocks of two nodes are compared.
    pub margin_ms: u64,
}

/// What the replicated state knows of a window longer than [`SOFT_MS`](crate::time::SOFT_MS): how many tokens its
/// owner may have given away. A row for each counter and window; for the same one, the highest `up_to` counts,
/// unless it comes from [`Books::hand_over`] or [`Books::zero_marks`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The counter.
    pub counter: CounterId,
    /// Who shares the bound on the number of counters with it.
    pub tenant: TenantId,
    /// The part of the tenant that uses it.
    pub group: GroupId,
    /// The window. Keeps its number when the owner changes.
    pub window: u64,
    /// Tokens below this may be in use.
    pub up_to: u64,
    /// Time until the window opens, from the instant of the effect or of [`Books::new`]; 0 if it is open.
    pub opens_ms: u64,
    /// Time until the window ends, likewise; 0 if it has ended. The row is needed until [`Tenure::margin_ms`] later.
    pub remaining_ms: u64,
}

/// What happens to the books.
#[derive(Clone, Copy, Debug)]
pub enum Input {
    /// An edge reported. The caller has proven that it is this edge.
    Report(EdgeId, Report),
    /// The replicated state holds this mark now.
    Reserved(Mark),
    /// The replicated state has no room for this mark. The window lives in these books alone: the next owner begins it anew.
    Unreserved(Mark),
    /// The node owned the shard at this instant of its own clock: when it asked the replicated state, not when that
    /// answered.
    Confirmed {
        /// The instant.
        at_ms: u64,
    },
}

/// What the books ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Tell an edge. May get lost: the edge asks again.
    Grant(EdgeId, Grant),
    /// Write the mark to the replicated state, unless another node owns the shard by then, and answer with
    /// [`Input::Reserved`] or [`Input::Unreserved`]. May get lost: the next report brings it again.
    Reserve(Mark),
}
