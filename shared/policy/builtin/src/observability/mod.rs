//! Policies that add to logs and metrics, or mask them.

pub mod assign_metrics;
pub mod data_logging_masking;
pub mod metrics_reporter;
