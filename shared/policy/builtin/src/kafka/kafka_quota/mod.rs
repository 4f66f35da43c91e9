//! `kafka-quota`: limits connections, requests, or produced or fetched bytes per second. The phase
//! determines which.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ByteUnit, KafkaLimitConfig, KafkaQuotaConfig};
pub use policy::KafkaQuota;
