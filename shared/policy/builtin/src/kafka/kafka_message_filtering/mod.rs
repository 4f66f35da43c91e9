//! `kafka-message-filtering`: delivers to consumers only the records that match a condition.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::KafkaMessageFilteringConfig;
pub use policy::KafkaMessageFiltering;
