//! Membership changes, carried out on the leader.
//!
//! Every voter change passes through a joint configuration (Raft dissertation §4.3). A leader that
//! crashes midway leaves it in place; [`MemberChange::Settle`] completes it.

mod change;
mod rules;
mod wire;

pub use self::rules::MemberChange;
pub(crate) use self::{rules::successor, wire::from_wire};
pub(crate) use change::{LIVENESS_TIMEOUT, Outcome, alive, change_local, change_with_retry};
