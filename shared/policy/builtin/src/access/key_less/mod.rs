//! `key-less`: a plan that requires no credentials.

mod config;
#[cfg(test)]
mod tests;

pub use config::KeyLessConfig;

/// Name of the security kind.
pub const NAME: &str = "key-less";
