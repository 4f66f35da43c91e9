//! Configuration of `json-to-json`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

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
    /// Whether the values of expressions in `specification` are escaped for JSON.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9))]
    #[schemars(extend("x-applies" = {"with": "specification", "expression": true}))]
    pub escape_values: bool,
    /// Whether a request body whose `Content-Type` is not JSON, is rejected, and such a successful response if the
    /// specification drops or overwrites fields. Otherwise they pass unchanged.
    #[serde(default)]
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
}
