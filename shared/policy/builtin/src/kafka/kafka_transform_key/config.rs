//! Configuration of `kafka-transform-key`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Gives records another key.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaTransformKeyConfig {
    /// The key, with expressions about the record and the connection. Records keep theirs if it is empty.
    pub key: Option<String>,
    /// Whether a record loses its key if an expression fails or gives nothing. If not, it is refused. False if nothing is said.
    pub set_unresolved_keys_to_null: Option<bool>,
}
