//! `kafka-client-rules`: restricts which clients may connect.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ClientConditionConfig, KafkaClientRulesConfig, SoftwareConfig};
pub use policy::KafkaClientRules;
