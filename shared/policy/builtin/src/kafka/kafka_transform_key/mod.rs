//! `kafka-transform-key`: gives records another key.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::KafkaTransformKeyConfig;
pub use policy::KafkaTransformKey;
