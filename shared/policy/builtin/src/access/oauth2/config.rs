//! Configuration of `oauth2`.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use tidegate_policy::ConfigError;

use crate::configuration::{null_as_default, read};

/// The introspection resource and the required scopes.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "summary": ["Checks tokens with {oauthResource}"],
    "rows": [
        {"oauthResource": "Authorisation server"},
        {"audiences": "Audiences"},
        {"checkRequiredScopes": "Require scopes"},
        {"requiredScopes": "Scopes"},
    ],
}))]
pub struct OAuth2Config {
    /// Name of the OAuth2 resource that introspects tokens; may contain expressions.
    pub oauth_resource: String,
    /// The audiences of this API, with expressions. The token's `aud` must have one of them.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-since" = 9))]
    pub audiences: Vec<String>,
    /// Whether tokens for any audience are accepted, instead of `audiences`.
    #[serde(default)]
    #[schemars(extend("x-since" = 9, "x-access-neutral" = true))]
    pub any_audience: Option<bool>,
    /// Name of the cache resource that stores introspection results until the tokens expire.
    #[serde(default)]
    #[schemars(extend("x-access-neutral" = true))]
    pub oauth_cache_resource: Option<String>,
    /// Whether the introspection response is stored in the attribute `oauth.payload`.
    #[serde(default)]
    #[schemars(extend("x-access-neutral" = true))]
    pub extract_payload: Option<bool>,
    /// Whether the token must have the scopes of `requiredScopes`.
    #[serde(default)]
    #[schemars(extend("x-applies" = {"with": "requiredScopes"}, "x-safe-default" = true))]
    pub check_required_scopes: Option<bool>,
    /// Scopes that the token must have.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-applies" = {"with": "checkRequiredScopes", "values": ["true"]}))]
    pub required_scopes: Vec<String>,
    /// Whether all required scopes must be there, not just one. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    pub mode_strict: Option<bool>,
    /// Whether the endpoint sees the token, in `Authorization` or in the query. Default true.
    #[serde(default)]
    #[schemars(extend("default" = true))]
    #[schemars(extend("x-access-neutral" = true))]
    pub propagate_auth_header: Option<bool>,
}

impl OAuth2Config {
    /// Parses the `configuration` of a plan's `security`.
    ///
    /// # Errors
    /// Fails on the first invalid field.
    pub fn parse(configuration: &Value) -> Result<Self, ConfigError> {
        read(configuration)
    }

    /// Returns whether neither an audience nor a scope ties a token to this API, and no field says that this is meant.
    #[must_use]
    pub fn ignores_audience(&self) -> bool {
        let checks_scopes =
            self.check_required_scopes == Some(true) && !self.required_scopes.is_empty();
        !checks_scopes && self.audiences.is_empty() && self.any_audience != Some(true)
    }
}
