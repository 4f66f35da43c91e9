//! Runs the webhook subscriptions whose leases this edge holds, each on one of its workers.

mod admit;
mod broker_calls;
mod supervisor;
mod task;

pub(super) use self::{broker_calls::serve_broker_calls, supervisor::supervise};
