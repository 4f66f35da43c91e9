//! `json-to-json`: transforms a JSON body by a JOLT specification.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::JsonToJsonConfig;
pub use policy::{FAILURE_KEY, JsonToJson};
