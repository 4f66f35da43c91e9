//! Configuration of `url-rewriting`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Rewrites URLs in headers and body of the response.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UrlRewritingConfig {
    /// Whether header values are rewritten. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub rewrite_response_headers: Option<bool>,
    /// Whether the body is rewritten. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub rewrite_response_body: Option<bool>,
    /// Regular expression to replace, wherever it matches.
    pub from_regex: String,
    /// What replaces each match, with expressions; `#group[0]` is the first group of the expression and
    /// `#groupName['x']` the group named `x`.
    pub to_replacement: String,
}
