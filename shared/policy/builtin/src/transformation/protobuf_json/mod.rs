//! `protobuf-json`: converts a body between Protocol Buffers and JSON.

mod config;
mod policy;
mod schema;
#[cfg(test)]
mod tests;

pub(crate) use self::schema::Schema;
pub use config::{
    InlineProtobuf, JsonOptions, ProtobufConversion, ProtobufJsonConfig, ProtobufSource,
    ProtobufTarget, RegistryId, RegistryProtobuf, SchemaLocation, SerializationFormat,
};
pub use policy::{FAILURE_KEY, ProtobufJson};
