//! `message-filtering`: forwards only messages that match a condition.
//!
//! The policy runs in the phases of message APIs, which no edge serves yet. Only its configuration
//! is validated, so that such APIs can be stored and corrected like others.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::MessageFilteringConfig;
pub use policy::MessageFiltering;
