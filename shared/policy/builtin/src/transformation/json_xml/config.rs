//! Configuration of `json-xml`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Converts a JSON body to XML.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct JsonXmlConfig {
    /// Name of the root element. Default `root`.
    #[schemars(extend("default" = "root"))]
    pub root_element: Option<String>,
}
