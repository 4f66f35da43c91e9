//! `ip-filtering`: lets only some addresses through.

mod config;
mod policy;
mod rules;
#[cfg(test)]
mod tests;

pub use config::{IpFilteringConfig, IpVersion};
pub use policy::IpFiltering;
