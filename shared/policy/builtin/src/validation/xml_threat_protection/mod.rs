//! `xml-threat-protection`: bounds the structure of XML bodies.

mod config;
mod entities;
mod policy;
mod scan;
mod syntax;
#[cfg(test)]
mod tests;

pub use config::XmlThreatProtectionConfig;
pub use policy::XmlThreatProtection;
