//! `message-filtering`: forwards only messages that match a condition.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::MessageFilteringConfig;
pub use policy::MessageFiltering;
