//! `resource-filtering`: lets only some paths and methods through.

mod config;
mod path;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{ResourceConfig, ResourceFilteringConfig};
pub use policy::ResourceFiltering;
