//! Configuration of `rbac`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Admits only users with certain roles.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RbacConfig {
    /// Required roles. If empty, any user whose roles attribute is set is admitted.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub roles: Vec<String>,
    /// Whether the user needs all of the roles; otherwise one is enough. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub strict: Option<bool>,
}
