//! `kafka-topic-mapping`: gives topics other names for clients than they have on the broker.

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod topics;

pub use config::{KafkaTopicMappingConfig, TopicMappingConfig};
pub use policy::KafkaTopicMapping;
