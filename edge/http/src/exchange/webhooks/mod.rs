//! Runs the webhook subscriptions whose leases this edge holds, each on one of its workers.

mod admit;
mod supervisor;
mod task;

pub(super) use supervisor::supervise;
