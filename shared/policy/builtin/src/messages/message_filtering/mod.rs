//! `message-filtering`: lets only messages through for which a condition holds.
//!
//! The policy is for phases of message APIs, which no edge serves yet: here its configuration is checked, so that such
//! APIs are kept and corrected like others.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::MessageFilteringConfig;
pub use policy::MessageFiltering;
