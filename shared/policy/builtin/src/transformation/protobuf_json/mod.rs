//! `protobuf-json`: makes JSON of a Protocol Buffers body, or Protocol Buffers data of a JSON body.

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
