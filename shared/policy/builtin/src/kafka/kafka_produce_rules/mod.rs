//! `kafka-produce-rules`: enforces producer settings. Only batch headers are inspected.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{CompressionName, KafkaProduceRulesConfig};
pub use policy::KafkaProduceRules;
