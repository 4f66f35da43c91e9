//! `kafka-client-rules`: lets only some clients connect.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ClientConditionConfig, KafkaClientRulesConfig, SoftwareConfig};
pub use policy::KafkaClientRules;
