//! Configuration of `kafka-schema-validation`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::transformation::avro_json::SerializationFormat;

/// Lets only records through whose values follow a schema.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSchemaValidationConfig {
    /// Topics whose records are checked, as clients call them. With a `*` at the end: all that begin so. All if it is empty.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub topics: Vec<String>,
    /// The schema as text.
    #[serde(default)]
    pub schema: Option<String>,
    /// The language of that schema. JSON if nothing is said.
    #[serde(default)]
    #[schemars(extend("default" = "JSON"))]
    pub format: Option<SchemaFormat>,
    /// Name of a schema registry among the resources of the API. Then the id before the data says which schema it follows.
    #[serde(default)]
    pub resource_name: Option<String>,
    /// Whether an id of a schema stands before the data, as the serializers of Confluent write it. Only with a registry if nothing
    /// is said.
    #[serde(default)]
    pub serialization_format: Option<SerializationFormat>,
    /// How the serializers of producers name the subject of a schema in the registry. Then a record may only follow a schema that is
    /// registered for its topic. If nothing is said, it may follow any.
    #[serde(default)]
    pub subject_name_strategy: Option<SubjectNameStrategy>,
    /// Whether consumers miss records that do not follow the schema. If not, they get an error. False if nothing is said.
    #[serde(default)]
    pub skip_invalid: Option<bool>,
}

/// How subjects are named, as serializers call it.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
pub enum SubjectNameStrategy {
    /// `TOPIC-value`.
    TopicNameStrategy,
}

/// Languages of schemas.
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
