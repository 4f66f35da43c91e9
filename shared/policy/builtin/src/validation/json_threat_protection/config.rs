//! Configuration of `json-threat-protection`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Bounds the structure of JSON bodies.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct JsonThreatProtectionConfig {
    /// Maximum number of fields in one object; -1 for no limit.
    pub max_entries: Option<i64>,
    /// Maximum number of elements of one array; -1 for no limit.
    pub max_array_size: Option<i64>,
    /// Maximum nesting depth of objects and arrays; -1 for the parser's own limit of 127.
    pub max_depth: Option<i64>,
    /// Maximum length of a field name in UTF-16 units; -1 for no limit.
    pub max_name_length: Option<i64>,
    /// Maximum length of a string value in UTF-16 units; -1 for no limit.
    pub max_value_length: Option<i64>,
    /// Whether objects with duplicate keys are rejected. Default true.
    #[schemars(extend("default" = true))]
    pub prevent_duplicate_key: Option<bool>,
    /// Whether a request body whose `Content-Type` is not JSON or XML is rejected. Otherwise it passes unchecked.
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
}

impl Default for JsonThreatProtectionConfig {
    fn default() -> Self {
        Self {
            max_entries: Some(100),
            max_array_size: Some(100),
            max_depth: Some(100),
            max_name_length: Some(100),
            max_value_length: Some(100),
            prevent_duplicate_key: Some(true),
            reject_other_types: None,
        }
    }
}
