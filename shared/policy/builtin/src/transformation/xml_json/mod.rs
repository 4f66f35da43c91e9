//! `xml-json`: makes JSON of an XML body.

mod config;
mod parse;
mod policy;
#[cfg(test)]
mod tests;

pub use config::XmlJsonConfig;
pub use policy::{FAILURE_KEY, XmlJson};
