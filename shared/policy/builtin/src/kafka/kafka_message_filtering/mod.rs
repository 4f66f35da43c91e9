//! `kafka-message-filtering`: lets consumers have only records for which a condition holds.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::KafkaMessageFilteringConfig;
pub use policy::KafkaMessageFiltering;
