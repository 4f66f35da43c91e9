//! Exports spans, logs and metrics over OTLP, from a thread of its own.
//!
//! [`Settings`] (a TOML table, then the `OTEL_*` variables) → [`Config`] → [`Exporter`]. Producers only ever add to a
//! bounded queue, so a collector that is down or slow costs them nothing but the dropped items.

#![warn(missing_docs)]

mod batches;
mod client;
mod config;
mod connection;
mod counts;
mod exporter;
mod logs;
mod metrics;
mod settings;
mod spans;
mod variables;

pub use config::{Config, ConfigError};
pub use connection::HeaderResolver;
use counts::ExportCounts;
pub use counts::ExportMetrics;
pub use exporter::{Exporter, Service, StartError};
pub use logs::{LogEntry, LogSink};
pub use settings::{Settings, SignalSettings};
