//! Exports spans, logs and metrics over OTLP, from a thread of its own.
//!
//! [`Settings`] (a TOML table, then the `OTEL_*` variables) → [`Config`] → [`Exporter`]. Producers only ever add to a
//! bounded queue, so a collector that is down or slow costs them nothing but the dropped items.

#![warn(missing_docs)]

mod batches;
mod client;
mod config;
mod config_error;
mod connection;
mod counts;
mod exporter;
mod logs;
mod metrics;
mod settings;
mod spans;
mod start_error;
mod variables;

pub use config::Config;
pub use config_error::ConfigError;
pub use connection::HeaderResolver;
use counts::ExportCounts;
pub use counts::ExportMetrics;
pub use exporter::{Exporter, Service};
pub use logs::{LogEntry, LogSink};
pub use settings::{Settings, SignalSettings};
pub use start_error::StartError;
