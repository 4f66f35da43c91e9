//! Configuration of `resource-filtering`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Allows or denies requests by path and method.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ResourceFilteringConfig {
    /// If not empty, only requests that match one of these pass.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ResourceConfig>>")]
    pub whitelist: Vec<ResourceConfig>,
    /// Requests that match one of these are rejected.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ResourceConfig>>")]
    #[schemars(extend("x-deny-list" = true))]
    pub blacklist: Vec<ResourceConfig>,
    /// Whether a pattern of the blacklist also matches the paths below it and `/admin.json` for `/admin`, and `/admin/*` also
    /// matches `/admin`.
    #[schemars(extend("default" = false, "x-v2-default" = true, "x-since" = 9))]
    #[schemars(extend("x-applies" = {"with": "blacklist"}))]
    pub blacklist_subpaths: Option<bool>,
    /// Ignored: paths are always compared in every form in which an endpoint may interpret them.
    pub normalize_request_path: Option<bool>,
    /// Ignored: `%2F` is always also treated as a slash.
    pub decode_encoded_slash: Option<bool>,
}

/// Paths and methods.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResourceConfig {
    /// Ant pattern of the path, with or without the context path of the API.
    pub pattern: String,
    /// Methods, such as `GET`; none means all. `OTHER` is any method that HTTP itself does not define.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub methods: Vec<String>,
}
