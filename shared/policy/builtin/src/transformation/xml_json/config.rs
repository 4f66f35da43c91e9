//! Configuration of `xml-json`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Converts an XML body to JSON. There is nothing to configure.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
pub struct XmlJsonConfig {}
