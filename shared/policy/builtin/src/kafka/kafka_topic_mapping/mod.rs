//! `kafka-topic-mapping`: maps client-side topic names to broker-side names.

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod topics;

pub use config::{KafkaTopicMappingConfig, TopicMappingConfig};
pub use policy::KafkaTopicMapping;
