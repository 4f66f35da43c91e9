//! Configuration of `kafka-client-rules`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Lets only some clients connect.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaClientRulesConfig {
    /// Libraries that clients may use. Any if it is empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<SoftwareConfig>>")]
    pub software: Vec<SoftwareConfig>,
    /// What must hold for a connection; each of them.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ClientConditionConfig>>")]
    pub conditions: Vec<ClientConditionConfig>,
}

/// A library.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SoftwareConfig {
    /// What it calls itself, such as `apache-kafka-java` or `librdkafka`.
    pub name: String,
    /// Oldest version that is let in, such as `2.3`.
    #[serde(default)]
    pub min_version: Option<String>,
}

/// Something that must hold for a connection.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientConditionConfig {
    /// An expression about the connection.
    pub condition: String,
    /// Why clients are refused for which it does not hold, for the log.
    #[serde(default)]
    pub reason: Option<String>,
}
