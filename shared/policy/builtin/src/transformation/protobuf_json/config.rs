//! Configuration of `protobuf-json`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
pub use crate::transformation::avro_json::{SchemaLocation, SerializationFormat};

/// Converts between Protocol Buffers data and JSON.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProtobufJsonConfig {
    /// Direction of the conversion.
    pub conversion: ProtobufConversion,
    /// Schema of the input when converting to JSON.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "conversion", "values": ["protobuf-to-json"]}))]
    pub protobuf_in: Option<ProtobufSource>,
    /// Schema of the output when converting from JSON.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "conversion", "values": ["json-to-protobuf"]}))]
    pub protobuf_out: Option<ProtobufTarget>,
    /// How JSON is written.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<JsonOptions>")]
    pub json: JsonOptions,
}

/// Direction of the conversion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ProtobufConversion {
    /// Protocol Buffers to JSON.
    ProtobufToJson,
    /// JSON to Protocol Buffers.
    JsonToProtobuf,
}

/// Schema of the input when converting to JSON.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ProtobufSource {
    /// Where the schema is. By default, in the configuration.
    #[schemars(extend("default" = "inline"))]
    pub schema_location: Option<SchemaLocation>,
    /// The schema, if it is in the configuration.
    #[schemars(extend("x-applies" = {"unless": "schemaLocation", "values": ["schema-registry"]}))]
    pub inline_in: Option<InlineProtobuf>,
    /// The registry, if the schema is there.
    pub schema_registry_in: Option<RegistryProtobuf>,
}

/// Schema of the output when converting from JSON.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ProtobufTarget {
    /// Where the schema is. By default, in the configuration.
    #[schemars(extend("default" = "inline"))]
    pub schema_location: Option<SchemaLocation>,
    /// The schema, if it is in the configuration.
    #[schemars(extend("x-applies" = {"unless": "schemaLocation", "values": ["schema-registry"]}))]
    pub inline_out: Option<InlineProtobuf>,
    /// The registry, if the schema is there.
    pub schema_registry_out: Option<RegistryProtobuf>,
}

/// A schema in the configuration.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct InlineProtobuf {
    /// The text of a `.proto` file. Data is its first message, unless the header names another.
    #[schemars(extend("contentMediaType" = "text/plain"))]
    pub schema_definition: Option<String>,
    /// Framing of the data. By default, the Confluent header.
    #[schemars(extend("default" = "confluent"))]
    pub serialization_format: Option<SerializationFormat>,
    /// Ignored: the schema is always compiled.
    pub normalize_schema: Option<bool>,
}

/// A schema in a registry.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RegistryProtobuf {
    /// Name of the schema registry among the resources of the API.
    pub resource_name: Option<String>,
    /// Framing of the data; only the Confluent header identifies a schema.
    #[schemars(extend("default" = "confluent"))]
    pub serialization_format: Option<SerializationFormat>,
    /// Schema ID for output data.
    pub id: Option<RegistryId>,
    /// In place of `id`: the subject whose latest version is written.
    pub subject: Option<String>,
}

/// The ID of a schema.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RegistryId {
    /// Source of the ID; only `inline` is supported.
    pub origin: Option<String>,
    /// The ID.
    pub value: Option<u32>,
}

/// How JSON is written.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the switches of the configuration, each on its own"
)]
pub struct JsonOptions {
    /// Whether fields with their default value are written.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub including_default_value_fields: bool,
    /// Whether names are those of the schema instead of `lowerCamelCase`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub preserving_proto_field_names: bool,
    /// Ignored: map keys are always sorted.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub sorting_map_keys: bool,
    /// Whether JSON is written without whitespace.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub omitting_insignificant_whitespace: bool,
}
