//! `kafka-tenancy`: gives each tenant its own namespace on one cluster.

mod config;
mod policy;
mod prefix;
#[cfg(test)]
mod tests;

pub use config::{KafkaTenancyConfig, TenantResource};
pub use policy::KafkaTenancy;
