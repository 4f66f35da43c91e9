//! Configuration of `json-soap`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Offers the operations of a SOAP service as JSON over HTTP.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct JsonSoapConfig {
    /// The WSDL 1.1 document, with all its schemas.
    pub wsdl: String,
    /// The endpoint or endpoint group of each port, by `Service/Port`. Other ports use the default endpoint.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    pub endpoints: BTreeMap<String, String>,
}
