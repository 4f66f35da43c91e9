//! Configuration of `retry`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::support::number::WholeNumber;

/// Calls the backend again while a condition holds for its response.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "rank": 7,
    "summary": ["Retries: at most {maxRetries}"],
    "rows": [
        {"maxRetries": "Retries", "delay": "Delay (ms)"},
        {"condition": "Retry if"},
        {"idempotentOnly": "Never repeat POST or PATCH"},
    ],
}))]
pub struct RetryConfig {
    /// Retry condition on `#response`. A call without a response is always retried.
    #[schemars(extend("x-v2-default" = "{#response.status >= 502 && #response.status <= 504}", "x-v1-default" = ""))]
    pub condition: String,
    /// Maximum number of retries, at most 100. Default 1.
    #[schemars(extend("default" = 1))]
    pub max_retries: Option<WholeNumber>,
    /// Delay before each retry in milliseconds.
    #[schemars(extend("default" = 0))]
    pub delay: Option<WholeNumber>,
    /// Timeout of each attempt in milliseconds. The timeout of the backend applies too.
    #[schemars(extend("default" = 1000, "x-v2-default" = 3_600_000))]
    pub timeout: Option<WholeNumber>,
    /// Whether to return the last response when all attempts fail.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub last_response: bool,
    /// Whether a request such as `POST` or `PATCH`, whose method is not idempotent, is sent only once. Calls of models and MCP
    /// messages are exempt.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-safe-default" = true, "x-since" = 8))]
    pub idempotent_only: bool,
}
