//! Configuration of `kafka-transform-headers`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Sets, keeps and removes headers of records.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Sets {addHeaders.name}, removes {removeHeaders}", "Sets {addHeaders.name}", "Removes {removeHeaders}", "Keeps only {whitelistHeaders}"],
    "rows": [{"addHeaders": "Set headers"}, {"removeHeaders": "Remove headers"}, {"whitelistHeaders": "Keep only"}],
}))]
pub struct KafkaTransformHeadersConfig {
    /// Headers to set, in order; those of the same name are replaced.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<RecordHeaderConfig>>")]
    pub add_headers: Vec<RecordHeaderConfig>,
    /// If not empty, only headers of these names and schema IDs are kept, after setting.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub whitelist_headers: Vec<String>,
    /// Headers to remove, last.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub remove_headers: Vec<String>,
}

/// A header with a value that may contain expressions.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecordHeaderConfig {
    /// Name of the header; case matters.
    pub name: String,
    /// Value, with expressions about the record and the connection. After null, the record's own header is still removed.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<String>")]
    pub value: String,
}
