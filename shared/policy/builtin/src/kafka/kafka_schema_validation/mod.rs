//! `kafka-schema-validation`: accepts only records whose values conform to a schema.

mod config;
mod policy;
mod registered;
mod schema;
#[cfg(test)]
mod tests;

pub use config::{KafkaSchemaValidationConfig, SchemaFormat};
pub use policy::KafkaSchemaValidation;
