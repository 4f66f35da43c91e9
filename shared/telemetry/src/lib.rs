//! Logging setup, masking of secrets, task groups, a watchdog, metric names, process limits and service-manager notifications. No
//! domain types, no network.

#![warn(missing_docs)]

pub mod clock;
mod line_queue;
mod logging;
pub mod masking;
pub mod names;
pub mod open_files;
pub mod output;
pub mod reload;
pub mod service_manager;
pub mod simulation;
pub mod tasks;
pub mod watchdog;

pub use logging::{LogFormat, LoggingError, init};
