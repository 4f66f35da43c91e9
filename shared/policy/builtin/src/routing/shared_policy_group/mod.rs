//! `shared-policy-group-policy`: runs the steps of a shared policy group in place.
//!
//! A group is compiled into every API that uses it, so its counters and state are per API. Source:
//! Gravitee APIM 4.6.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::SharedPolicyGroupConfig;
pub(crate) use policy::{Group, phase_of};
pub use policy::{NoGroups, PolicyGroups, SharedPolicyGroupPolicy};
