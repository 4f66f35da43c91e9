//! `regex-threat-protection`: rejects requests in which a regular expression is found.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RegexThreatProtectionConfig;
pub use policy::RegexThreatProtection;
