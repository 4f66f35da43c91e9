//! `kafka-schema-validation`: lets only records through whose values follow a schema.

mod config;
mod policy;
mod registered;
mod schema;
#[cfg(test)]
mod tests;

pub use config::{KafkaSchemaValidationConfig, SchemaFormat};
pub use policy::KafkaSchemaValidation;
