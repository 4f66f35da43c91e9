//! Configuration of `kafka-schema-validation`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{configuration::null_as_default, transformation::avro_json::SerializationFormat};

/// Accepts only records whose values conform to a schema.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSchemaValidationConfig {
    /// Topics whose records are validated, by their client-side names. A trailing `*` matches a
    /// prefix. If empty, all topics.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub topics: Vec<String>,
    /// The schema as text.
    #[serde(default)]
    #[schemars(extend("contentMediaType" = "application/json"))]
    pub schema: Option<String>,
    /// The format of that schema. Defaults to JSON.
    #[serde(default)]
    #[schemars(extend("default" = "JSON"))]
    pub format: Option<SchemaFormat>,
    /// Name of a schema registry among the API's resources. The schema ID that precedes the data
    /// then selects the schema.
    #[serde(default)]
    pub resource_name: Option<String>,
    /// Whether a schema ID precedes the data, as Confluent's serializers write it. By default it
    /// does only with a registry.
    #[serde(default)]
    pub serialization_format: Option<SerializationFormat>,
    /// How producers' serializers name a schema's subject in the registry. If set, a record must
    /// use a schema registered for its topic; by default it may use any.
    #[serde(default)]
    pub subject_name_strategy: Option<SubjectNameStrategy>,
    /// Whether consumers skip invalid records instead of getting an error. Defaults to false.
    #[serde(default)]
    pub skip_invalid: Option<bool>,
}

/// Subject name strategy, as named by the serializers.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
pub enum SubjectNameStrategy {
    /// `TOPIC-value`.
    TopicNameStrategy,
}

/// Schema formats.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SchemaFormat {
    /// JSON Schema.
    #[default]
    Json,
    /// Avro.
    Avro,
    /// Protocol Buffers.
    Protobuf,
}
