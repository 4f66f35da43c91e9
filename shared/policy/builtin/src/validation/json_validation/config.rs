//! Configuration of `json-validation`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Checks JSON bodies against a schema.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "rank": 9,
    "summary": ["Checks the body against a schema"],
    "rows": [{"schema": "JSON Schema"}, {"errorMessage": "Body of a rejection"}],
}))]
pub struct JsonValidationConfig {
    /// The JSON schema as text; without `$schema` it is read as draft 4.
    #[schemars(extend("contentMediaType" = "application/json"))]
    pub schema: String,
    /// Whether a `POST`, `PUT` or `PATCH` request without a body is rejected.
    #[serde(default)]
    #[schemars(extend("default" = false, "x-v2-default" = true, "x-since" = 9))]
    pub require_body: Option<bool>,
    /// Whether a request body whose `Content-Type` is not JSON is rejected. Otherwise it is checked as JSON.
    #[serde(default)]
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
    /// Body of the rejection as JSON, with expressions.
    #[serde(default)]
    #[schemars(extend("x-access-neutral" = true))]
    pub error_message: Option<String>,
    /// Ignored: an invalid schema is always rejected at deployment.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"never": true}))]
    pub validate_unchecked: Option<bool>,
    /// Ignored: the first violation decides the outcome.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"never": true}))]
    pub deep_check: Option<bool>,
    /// Whether invalid responses are forwarded, with the violation added to the access-log record.
    /// Default false.
    #[serde(default)]
    pub straight_respond_mode: Option<bool>,
}
