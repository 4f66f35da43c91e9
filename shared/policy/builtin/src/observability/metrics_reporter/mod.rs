//! `metrics-reporter`: sends an account of the exchange to another system when the response is complete.

mod account;
mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{MetricsReporterConfig, ReportMethod};
pub use policy::MetricsReporter;
