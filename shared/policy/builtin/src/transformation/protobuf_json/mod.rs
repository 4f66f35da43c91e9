//! `protobuf-json`: converts a body between Protocol Buffers and JSON.

mod bounded;
mod config;
mod known_imports;
mod policy;
mod schema;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    bounded::{DATA_BYTES_MAX, write_json},
    schema::Schema,
};
pub use config::{
    InlineProtobuf, JsonOptions, ProtobufConversion, ProtobufJsonConfig, ProtobufSource,
    ProtobufTarget, RegistryId, RegistryProtobuf, SchemaLocation, SerializationFormat,
};
pub use policy::{FAILURE_KEY, ProtobufJson};
