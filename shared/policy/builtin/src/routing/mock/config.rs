//! Configuration of `mock`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    configuration::null_as_default,
    support::{header::HeaderConfig, status::Status},
};

/// Returns a fixed response instead of calling the backend.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "rank": 11,
    "summary": ["Responds with {status}"],
    "rows": [
        {"status": "Status"},
        {"content": "Body"},
        {"headers": "Headers"},
    ],
}))]
pub struct MockConfig {
    /// Status of the response, from 200 to 599, as a number or as text. Default 200.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Status>", extend("default" = 200))]
    pub status: Status,
    /// Headers of the response.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<HeaderConfig>>")]
    #[schemars(extend("x-access-neutral" = true))]
    pub headers: Vec<HeaderConfig>,
    /// Body of the response, with expressions.
    #[schemars(extend("x-access-neutral" = true))]
    pub content: Option<String>,
    /// Whether the values of expressions in `content` are escaped for JSON, XML or a form.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9, "x-access-neutral" = true))]
    #[schemars(extend("x-applies" = {"with": "content", "expression": true}))]
    pub escape_values: bool,
}
