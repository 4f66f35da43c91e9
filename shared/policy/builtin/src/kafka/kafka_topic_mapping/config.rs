//! Configuration of `kafka-topic-mapping`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Gives topics other names for clients than they have on the broker.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaTopicMappingConfig {
    /// Names on both sides. The first mapping that fits decides.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<TopicMappingConfig>>")]
    pub mappings: Vec<TopicMappingConfig>,
    /// Whether clients reach only topics that are mapped. If not, others keep their names. False if nothing is said.
    pub only_mapped: Option<bool>,
}

/// A topic, or all topics whose names begin alike.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct TopicMappingConfig {
    /// Name that clients use, with expressions about the connection. With a `*` at the end all names that begin so.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    pub client: String,
    /// Name on the broker, with expressions about the connection. With a `*` at its end if the other one has it.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    pub broker: String,
}
