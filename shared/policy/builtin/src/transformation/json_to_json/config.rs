//! Configuration of `json-to-json`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Transforms JSON by a JOLT specification.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct JsonToJsonConfig {
    /// The JOLT specification as text, with expressions.
    #[schemars(extend("contentMediaType" = "application/json"))]
    pub specification: String,
    /// Whether `Content-Type` becomes `application/json`. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub override_content_type: Option<bool>,
}
