//! Brings a cluster up to date with the translated items.
//!
//! Access is withdrawn before any is given, so a run that ends early leaves no more access than either state has.

mod execute;
mod migration;
mod outage;
mod responses;
mod target;
#[cfg(test)]
mod tests;

pub use migration::{Migration, OverwriteError};
pub use outage::Outage;
pub use target::{Call, Inventory, Target};
