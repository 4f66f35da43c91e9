//! Configuration of `xml-validation`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// The schema of XML bodies.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct XmlValidationConfig {
    /// The schema: one document of XML Schema 1.0.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    #[schemars(extend("contentMediaType" = "application/xml"))]
    pub xsd_schema: String,
    /// Whether a body whose `Content-Type` is not XML is rejected. Otherwise it is checked as XML.
    #[schemars(extend("default" = false, "x-safe-default" = true, "x-since" = 9))]
    pub reject_other_types: Option<bool>,
    /// Body of the error as XML, with expressions. Default `Bad Request`.
    #[schemars(extend("default" = "Bad Request"))]
    #[schemars(extend("x-access-neutral" = true))]
    pub error_message: Option<String>,
}
