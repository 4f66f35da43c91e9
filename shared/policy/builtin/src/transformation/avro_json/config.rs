//! Configuration of `avro-json`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Converts between Avro data and JSON.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AvroJsonConfig {
    /// Direction of the conversion.
    pub conversion: AvroConversion,
    /// Where the schema is. By default, in the configuration.
    #[serde(default)]
    #[schemars(extend("default" = "inline"))]
    pub schema_location: Option<SchemaLocation>,
    /// The schema, if it is in the configuration.
    #[serde(default)]
    #[schemars(extend("contentMediaType" = "application/json"))]
    #[schemars(extend("x-applies" = {"unless": "schemaLocation", "values": ["schema-registry"]}))]
    pub schema_definition: Option<String>,
    /// Framing of the data. By default, the Confluent header.
    #[serde(default)]
    #[schemars(extend("default" = "confluent"))]
    pub serialization_format: Option<SerializationFormat>,
    /// Name of the schema registry among the resources of the API.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "schemaLocation", "values": ["schema-registry"]}))]
    pub resource_name: Option<String>,
    /// For `json-to-avro` with a registry: the subject whose latest version is written.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "conversion", "values": ["json-to-avro"]}))]
    pub subject: Option<String>,
    /// In place of `subject`: the ID of the schema.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "conversion", "values": ["json-to-avro"]}))]
    pub schema_id: Option<u32>,
}

/// Direction of the conversion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AvroConversion {
    /// Avro to JSON.
    AvroToJson,
    /// JSON to Avro.
    JsonToAvro,
}

/// Where a schema is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SchemaLocation {
    /// In the configuration.
    #[default]
    Inline,
    /// In a schema registry, under the ID in the data's header.
    SchemaRegistry,
}

/// Framing of the data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SerializationFormat {
    /// No header.
    Simple,
    /// A zero byte and four bytes with the ID of the schema.
    #[default]
    Confluent,
}
