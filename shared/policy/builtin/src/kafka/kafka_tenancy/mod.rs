//! `kafka-tenancy`: gives each tenant a name space of its own on one cluster.

mod config;
mod policy;
mod prefix;
#[cfg(test)]
mod tests;

pub use config::{KafkaTenancyConfig, TenantResource};
pub use policy::KafkaTenancy;
