//! `avro-json`: converts a body from Avro to JSON or from JSON to Avro.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AvroConversion, AvroJsonConfig, SchemaLocation, SerializationFormat};
pub use policy::{AvroJson, FAILURE_KEY};
