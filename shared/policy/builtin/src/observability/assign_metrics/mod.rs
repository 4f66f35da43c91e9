//! `policy-assign-metrics`: adds fields to the exchange's record.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AssignMetricsConfig, MetricConfig};
pub use policy::AssignMetrics;
pub(crate) use policy::METRICS_MAX;
