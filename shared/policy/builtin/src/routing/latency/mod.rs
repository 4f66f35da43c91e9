//! `latency`: delays the request.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{LatencyConfig, LatencyUnit};
pub use policy::Latency;
