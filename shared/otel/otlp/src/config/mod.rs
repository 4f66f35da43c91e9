//! Validated settings.

mod check;
mod signal;
#[cfg(test)]
mod tests;

pub use check::Config;
pub(crate) use signal::{Protocol, SignalConfig, Tls};

pub(crate) use self::{
    check::{is_propagator, is_sampler},
    signal::{is_compression, is_protocol},
};
