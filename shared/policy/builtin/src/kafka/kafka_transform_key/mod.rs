//! `kafka-transform-key`: replaces the key of records.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::KafkaTransformKeyConfig;
pub use policy::KafkaTransformKey;
