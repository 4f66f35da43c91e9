//! The manifest `Alert`: a condition on traffic, endpoints, quotas or edges, and who is notified of it.

mod condition;
pub(crate) mod definition;
#[cfg(test)]
mod tests;

pub use self::{
    condition::Condition,
    definition::{ALERT, Alert, Dampening, Severity},
};
