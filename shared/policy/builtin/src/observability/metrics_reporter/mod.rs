//! `metrics-reporter`: sends a report of the exchange to an external service once the response is
//! complete.

mod config;
mod policy;
mod scope;
#[cfg(test)]
mod tests;

pub use config::{MetricsReporterConfig, ReportMethod};
pub use policy::MetricsReporter;
