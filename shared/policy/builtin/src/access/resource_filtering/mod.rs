//! `resource-filtering`: allows or denies requests by path and method.

mod check;
mod config;
mod path;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ResourceConfig, ResourceFilteringConfig};
pub use policy::ResourceFiltering;
