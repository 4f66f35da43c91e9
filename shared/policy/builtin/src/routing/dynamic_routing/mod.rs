//! `dynamic-routing`: chooses the endpoint by patterns of the path.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{DynamicRoutingConfig, RoutingRuleConfig};
pub use policy::DynamicRouting;
