//! Configuration of `policy-assign-content`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Replaces the body.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssignContentConfig {
    /// The new body as a FreeMarker template.
    pub body: String,
    /// Whether the values that `body` prints are escaped for JSON, XML or a form.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true, "x-since" = 9, "x-access-neutral" = true))]
    #[schemars(extend("x-applies" = {"with": "body", "containing": "${"}))]
    pub escape_values: bool,
}
