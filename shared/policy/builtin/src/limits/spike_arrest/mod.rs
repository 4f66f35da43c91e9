//! `spike-arrest`: the requests of a period, spread over short slices of it.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::SpikeArrestConfig;
pub use policy::SpikeArrest;
