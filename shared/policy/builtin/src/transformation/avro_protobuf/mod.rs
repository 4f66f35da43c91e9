//! `avro-protobuf`: makes Protocol Buffers data of Avro data, or the other way round. Fields go by their names.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{
    AvroProtobufConfig, AvroProtobufConversion, InlineSchema, RegistrySchema, SchemaConfig,
    SchemaId, SchemaLocation, SerializationFormat,
};
pub use policy::AvroProtobuf;
