//! Configuration of `oidc-login`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Logs browsers in with an OpenID provider.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Logs in at {issuer}"],
    "rows": [{"issuer": "Issuer"}, {"clientId": "Client ID", "clientSecret": "Client secret"}, {"scopes": "Scopes"}],
}))]
pub struct OidcLoginConfig {
    /// The issuer's URL, exactly as its tokens have it.
    pub issuer: String,
    /// The ID of the client at the provider.
    pub client_id: String,
    /// The client's secret, with expressions. A public client has none.
    #[schemars(extend("x-secret" = true, "x-secret-references" = true))]
    pub client_secret: Option<String>,
    /// The scopes to request besides `openid`. By default `profile` and `email`.
    pub scopes: Option<Vec<String>>,
    /// The path below the API's own to which the provider redirects. Default `/oauth2/callback`.
    #[schemars(extend("default" = "/oauth2/callback"))]
    pub callback_path: Option<String>,
    /// The path below the API's own that ends the session. Default `/oauth2/logout`.
    #[schemars(extend("default" = "/oauth2/logout"))]
    pub logout_path: Option<String>,
    /// The URL that the browser is sent to after the logout.
    pub post_logout_redirect_uri: Option<String>,
    /// The name of the session's cookie. Default `tidegate-session`.
    #[schemars(extend("default" = "tidegate-session"))]
    pub cookie_name: Option<String>,
    /// Seconds after which the user must log in again, whatever the provider allows. Default 86400.
    #[schemars(range(min = 1), extend("default" = 86_400))]
    pub session_max_age: Option<u32>,
    /// Whether the endpoint gets the access token in `Authorization`. Default false.
    pub forward_access_token: Option<bool>,
    /// PEM certificates that are trusted besides those of the system.
    pub trusted_certificates: Option<String>,
    /// Whether the provider is called through the edge's proxy. Default false.
    pub use_system_proxy: Option<bool>,
}

impl std::fmt::Debug for OidcLoginConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OidcLoginConfig")
            .field("issuer", &self.issuer)
            .finish_non_exhaustive()
    }
}
