//! `kafka-quota`: limits how much clients produce, fetch or ask in a second. The phase says what is counted.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ByteUnit, KafkaLimitConfig, KafkaQuotaConfig};
pub use policy::KafkaQuota;
