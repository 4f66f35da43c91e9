//! One counter on an edge: what its lock protects.

mod acquire;
mod alone;
mod grant;
mod report;
mod silence;
mod state;

pub(super) use report::Look;
pub(super) use state::Account;
