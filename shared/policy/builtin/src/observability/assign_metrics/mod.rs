//! `policy-assign-metrics`: adds custom fields to the exchange's access-log record.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AssignMetricsConfig, MetricConfig};
pub use policy::AssignMetrics;
pub(crate) use policy::METRICS_MAX;
