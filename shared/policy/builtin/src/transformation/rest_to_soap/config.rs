//! Configuration of `rest-to-soap`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Converts the request to a SOAP call.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestToSoapConfig {
    /// The SOAP envelope, with expressions; it becomes the body.
    #[schemars(extend("contentMediaType" = "application/xml"))]
    pub envelope: String,
    /// Whether the values of expressions in `envelope` are escaped for XML.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9))]
    #[schemars(extend("x-applies" = {"with": "envelope", "expression": true}))]
    pub escape_values: bool,
    /// Value of the `SOAPAction` header. By default, the header is omitted.
    #[serde(default)]
    pub soap_action: Option<String>,
    /// Encoding of the envelope, declared in `Content-Type`. By default, UTF-8 without a
    /// declaration.
    #[serde(default)]
    pub charset: Option<String>,
    /// Whether the query is sent to the endpoint.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub preserve_query_params: bool,
    /// Whether the endpoint is called at its target, without the client's path.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub strip_path: bool,
}
