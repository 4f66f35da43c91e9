//! `data-cache`: gets, sets or evicts one value in a cache resource.

mod config;
mod policy;
mod step;
#[cfg(test)]
mod tests;

pub use config::{DataCacheConfig, Operation};
pub use policy::{DataCache, NO_CACHE, NO_CACHE_RESOURCE};
