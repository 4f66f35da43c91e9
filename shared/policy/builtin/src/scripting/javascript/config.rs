//! Configuration of `javascript`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Runs JavaScript on the request and the response.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Runs a script"],
    "rows": [
        {"script": "Script"},
        {"readContent": "The script reads the body"},
        {"overrideContent": "Its result replaces the body"},
    ],
}))]
pub struct JavascriptConfig {
    /// Script for the step's phase. If set, the scripts below are not run.
    #[schemars(extend("contentMediaType" = "text/javascript"))]
    pub script: Option<String>,
    /// Whether `script` sees the body.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-applies" = {"with": "script"}))]
    pub read_content: bool,
    /// Whether the value of `script`, as text, replaces the body; only with `readContent`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-applies" = {"with": "readContent", "values": ["true"]}))]
    pub override_content: bool,
    /// Older form: script for the head of the request.
    #[schemars(extend("contentMediaType" = "text/javascript"))]
    #[schemars(extend("x-applies" = {"unless": "script"}))]
    pub on_request_script: Option<String>,
    /// Older form: script for the head of the response.
    #[schemars(extend("contentMediaType" = "text/javascript"))]
    #[schemars(extend("x-applies" = {"unless": "script"}))]
    pub on_response_script: Option<String>,
    /// Older form: script for the body of the request; its value, as text, replaces the body.
    #[schemars(extend("contentMediaType" = "text/javascript"))]
    #[schemars(extend("x-applies" = {"unless": "script"}))]
    pub on_request_content_script: Option<String>,
    /// Older form: script for the body of the response; its value, as text, replaces the body.
    #[schemars(extend("contentMediaType" = "text/javascript"))]
    #[schemars(extend("x-applies" = {"unless": "script"}))]
    pub on_response_content_script: Option<String>,
}
