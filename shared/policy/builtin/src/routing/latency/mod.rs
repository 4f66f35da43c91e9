//! `latency`: makes the request wait.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{LatencyConfig, LatencyUnit};
pub use policy::Latency;
