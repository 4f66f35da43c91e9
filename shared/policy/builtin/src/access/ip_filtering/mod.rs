//! `ip-filtering`: allows or denies requests by IP address.

mod config;
mod policy;
mod rules;
#[cfg(test)]
mod tests;

pub use config::{IpFilteringConfig, IpVersion};
pub use policy::IpFiltering;
