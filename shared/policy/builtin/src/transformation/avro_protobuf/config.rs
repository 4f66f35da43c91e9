//! Configuration of `avro-protobuf`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
pub use crate::transformation::avro_json::{SchemaLocation, SerializationFormat};

/// Converts between Avro and Protocol Buffers data.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AvroProtobufConfig {
    /// Direction of the conversion.
    pub conversion: AvroProtobufConversion,
    /// The schema of the Avro data.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<SchemaConfig>")]
    pub avro: SchemaConfig,
    /// The schema of the Protocol Buffers data.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<SchemaConfig>")]
    pub protobuf: SchemaConfig,
}

/// Direction of the conversion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AvroProtobufConversion {
    /// Avro to Protocol Buffers.
    AvroToProtobuf,
    /// Protocol Buffers to Avro.
    ProtobufToAvro,
}

/// Where a schema is.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct SchemaConfig {
    /// Where the schema is. By default, in the registry if one is named, else in the configuration.
    pub schema_location: Option<SchemaLocation>,
    /// The schema, if it is in the configuration.
    pub inline_config: Option<InlineSchema>,
    /// The registry, if the schema is there.
    pub schema_registry_config: Option<RegistrySchema>,
}

/// A schema in the configuration.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct InlineSchema {
    /// An Avro schema as JSON text, or the text of a `.proto` file.
    #[schemars(extend("contentMediaType" = "text/plain"))]
    pub schema_definition: Option<String>,
    /// Framing of the data. By default, the Confluent header.
    #[schemars(extend("default" = "confluent"))]
    pub serialization_format: Option<SerializationFormat>,
}

/// A schema in a registry.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RegistrySchema {
    /// Name of the schema registry among the resources of the API.
    pub resource_name: Option<String>,
    /// Framing of the data; only the Confluent header identifies a schema.
    #[schemars(extend("default" = "confluent"))]
    pub serialization_format: Option<SerializationFormat>,
    /// Schema ID for output data.
    pub schema_id_config: Option<SchemaId>,
}

/// The ID of a schema.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct SchemaId {
    /// Source of the ID; only `inline` is supported.
    pub schema_id_location: Option<String>,
    /// The ID.
    pub schema_id: Option<u32>,
}

impl SchemaConfig {
    pub(super) fn location(&self) -> SchemaLocation {
        let registry = self.schema_registry_config.as_ref();
        let has_registry = registry.is_some_and(|registry| registry.resource_name.is_some());
        match (self.schema_location, has_registry) {
            (Some(location), _) => location,
            (None, true) => SchemaLocation::SchemaRegistry,
            (None, false) => SchemaLocation::Inline,
        }
    }
}
