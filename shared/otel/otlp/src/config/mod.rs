//! Validated settings.

mod check;
mod error;
mod signal;
#[cfg(test)]
mod tests;

pub use check::Config;
pub use error::ConfigError;
pub(crate) use signal::{Protocol, SignalConfig, Tls};
