//! `xml-validation`: checks XML bodies of requests against a schema.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::XmlValidationConfig;
pub use policy::{INVALID_PAYLOAD, XmlValidation};
