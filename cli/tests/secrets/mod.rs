//! Secrets from providers, through a whole system.

mod failures;
mod fields;
pub(crate) mod fixture;
mod rollouts;
mod rotation;
mod vault;
