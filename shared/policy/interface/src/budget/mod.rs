//! What the APIs of an edge share. Every [`Resource`] has a total, and one rule decides how much of it an API may hold.
//!
//! The rule is a dynamic threshold, as in the shared buffers of switches: the less is free, the less one API may hold.
//! An API alone gets three quarters of the total. Under pressure the largest user is rejected first, and APIs that all want
//! more converge to equal shares. The rule reads two counters, so it needs neither a lock nor the number of APIs.

mod memory;
mod registry;
mod resource;
mod shares;
#[cfg(test)]
mod tests;

pub use self::{
    memory::{Evict, UNCOUNTED_BYTES_MAX},
    registry::Budgets,
    resource::{OVERLOADED_KEY, Resource, Shed},
    shares::{ApiShares, Permit},
};
