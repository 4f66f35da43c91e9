//! `spike-arrest`: spreads a period's request limit over short slices.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::SpikeArrestConfig;
pub use policy::SpikeArrest;
