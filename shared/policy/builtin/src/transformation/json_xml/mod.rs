//! `json-xml`: converts a JSON body to XML.

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod write;

pub use config::JsonXmlConfig;
pub use policy::{FAILURE_KEY, JsonXml};
