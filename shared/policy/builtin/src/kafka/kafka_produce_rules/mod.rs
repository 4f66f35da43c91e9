//! `kafka-produce-rules`: demands something of how clients produce. Only headers of batches are looked at.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{CompressionName, KafkaProduceRulesConfig};
pub use policy::KafkaProduceRules;
