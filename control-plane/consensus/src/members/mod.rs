//! Who is a member: carrying out changes on the leader.
//!
//! Every change of voters passes through a joint configuration (Raft dissertation §4.3). A leader that dies in between
//! leaves it behind; [`MemberChange::Settle`] finishes it.

mod change;
mod rules;
mod wire;

pub use self::rules::MemberChange;
pub(crate) use self::{rules::successor, wire::from_wire};
pub(crate) use change::{ALIVE, Outcome, alive, on_leader, until_done};
