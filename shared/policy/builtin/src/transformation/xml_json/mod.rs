//! `xml-json`: converts an XML body to JSON.

mod config;
mod parse;
mod policy;
#[cfg(test)]
mod tests;

pub use config::XmlJsonConfig;
pub use policy::{FAILURE_KEY, XmlJson};
