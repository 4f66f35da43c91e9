//! Brings a cluster up to date with the translated items.
//!
//! Access is withdrawn before any is given. Only an API that closes a plan waits until its callers can move to another.

mod execute;
mod migration;
mod outage;
mod plan_changes;
mod responses;
mod swaps;
mod target;
#[cfg(test)]
mod tests;

pub use migration::{Migration, OverwriteError};
pub use outage::Outage;
pub use target::{Call, Inventory, Target};
