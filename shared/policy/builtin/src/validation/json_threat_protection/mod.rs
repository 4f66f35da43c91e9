//! `json-threat-protection`: bounds the structure of JSON bodies.

mod config;
mod policy;
mod scan;
#[cfg(test)]
mod tests;

pub use config::JsonThreatProtectionConfig;
pub use policy::JsonThreatProtection;
