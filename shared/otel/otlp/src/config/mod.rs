//! Validated settings.

mod check;
mod error;
mod signal;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    check::{is_propagator, is_sampler},
    signal::{is_compression, is_protocol},
};
pub use check::Config;
pub use error::ConfigError;
pub(crate) use signal::{Protocol, SignalConfig, Tls};
