//! `avro-json`: makes JSON of an Avro body, or Avro data of a JSON body.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AvroConversion, AvroJsonConfig, SchemaLocation, SerializationFormat};
pub use policy::{AvroJson, FAILURE_KEY};
