//! Configuration of `policy-http-callout`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    configuration::null_as_default,
    support::{header::HeaderConfig, number::WholeNumber, variables::VariableConfig},
};

/// Calls an external service and stores its response in attributes.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Calls {method} {url}"],
    "rows": [
        {"method": "Method", "url": "URL"},
        {"variables": "Keep from the response"},
        {"exitOnError": "Fail the request if the call fails"},
    ],
}))]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct HttpCalloutConfig {
    /// URL to call, with expressions.
    #[schemars(extend("x-secret-references" = true))]
    pub url: String,
    /// Method of the call. Default `GET`.
    #[schemars(extend("default" = "GET"))]
    pub method: Option<String>,
    /// Headers of the call.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<HeaderConfig>>")]
    #[schemars(extend("x-secret-references" = true))]
    pub headers: Vec<HeaderConfig>,
    /// Body of the call, with expressions.
    #[schemars(extend("x-secret-references" = true))]
    pub body: Option<String>,
    /// Whether the values of expressions in `body` are escaped for JSON, XML or a form.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9, "x-access-neutral" = true))]
    #[schemars(extend("x-applies" = {"with": "body", "expression": true}))]
    pub escape_values: bool,
    /// Whether the exchange continues without waiting for the response.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub fire_and_forget: bool,
    /// Attributes to set; their expressions see `#calloutResponse`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<VariableConfig>>")]
    #[schemars(extend("x-applies" = {"unless": "fireAndForget", "values": ["true"]}))]
    pub variables: Vec<VariableConfig>,
    /// Whether a response that meets `errorCondition` fails the exchange.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-applies" = {"unless": "fireAndForget", "values": ["true"]}))]
    pub exit_on_error: bool,
    /// Condition under which a response is an error. By default, a status from 400 to 599.
    #[schemars(extend("x-applies" = {"with": "exitOnError", "values": ["true"], "default": "{#calloutResponse.status >= 400 and #calloutResponse.status <= 599}"}))]
    pub error_condition: Option<String>,
    /// Status of the error response. Default 500.
    #[schemars(extend("default" = 500))]
    #[schemars(extend("x-applies" = {"with": "exitOnError", "values": ["true"], "default": 500}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub error_status_code: Option<WholeNumber>,
    /// Body of the error response, with expressions.
    #[schemars(extend("default" = "Request is terminated."))]
    #[schemars(extend("x-applies" = {"with": "exitOnError", "values": ["true"]}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub error_content: Option<String>,
    /// Whether the edge's outbound proxy is used.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-access-neutral" = true))]
    pub use_system_proxy: bool,
}
