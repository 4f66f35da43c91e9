//! `avro-protobuf`: converts between Avro and Protocol Buffers data, matching fields by name.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{
    AvroProtobufConfig, AvroProtobufConversion, InlineSchema, RegistrySchema, SchemaConfig,
    SchemaId, SchemaLocation, SerializationFormat,
};
pub use policy::AvroProtobuf;
