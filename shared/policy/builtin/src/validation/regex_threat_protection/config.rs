//! Configuration of `regex-threat-protection`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Rejects requests in which a regular expression is found.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RegexThreatProtectionConfig {
    /// Pattern that must not occur in a request; a dot also matches line breaks.
    pub regex: String,
    /// Whether matching is case-sensitive. Default false.
    #[serde(default)]
    pub case_sensitive: Option<bool>,
    /// Whether the expression is searched for in headers, path, query and body. Otherwise it must match one of them as a whole.
    #[serde(default)]
    #[schemars(extend("default" = false, "x-v2-default" = true, "x-since" = 9))]
    pub partial_matching: Option<bool>,
    /// Whether the expression must match the body as a whole. By default the opposite of `partialMatching`.
    #[serde(default)]
    pub full_matching: Option<bool>,
    /// Whether names and values of headers are checked. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub check_headers: Option<bool>,
    /// Whether the path below the context path and the query are checked. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub check_path: Option<bool>,
    /// Whether the body is checked. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub check_body: Option<bool>,
}
