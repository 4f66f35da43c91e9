//! Configuration of `oidc-login`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    access::claim_rules::ClaimRule,
    support::environment::{EnvironmentFields, Field},
};

/// Logs browsers in with an OpenID provider.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Logs in at {issuer}"],
    "rows": [{"issuer": "Issuer"}, {"clientId": "Client ID", "clientSecret": "Client secret"}, {"scopes": "Scopes"}],
}))]
pub struct OidcLoginConfig {
    /// The issuer's URL, exactly as its tokens have it.
    #[schemars(extend("x-secret-references" = true))]
    pub issuer: String,
    /// The ID of the client at the provider.
    #[schemars(extend("x-secret-references" = true))]
    pub client_id: String,
    /// The client's secret, with expressions. A public client has none.
    #[schemars(extend("x-secret" = true, "x-secret-references" = true))]
    #[schemars(extend("x-access-neutral" = true))]
    pub client_secret: Option<String>,
    /// How the client authenticates at the provider. By default the provider's metadata decides.
    pub client_authentication: Option<ClientAuthentication>,
    /// Who is admitted: the users whose ID token matches any of these rules. Without rules, all are.
    #[schemars(extend("x-since" = 9))]
    pub allow: Option<Vec<ClaimRule>>,
    /// The scopes to request besides `openid`. By default `profile` and `email`.
    pub scopes: Option<Vec<String>>,
    /// Further parameters of the authorisation request, such as `audience` or `prompt`, with expressions.
    pub authorization_parameters: Option<BTreeMap<String, String>>,
    /// The path below the API's own to which the provider redirects. Default `/oauth2/callback`.
    #[schemars(extend("default" = "/oauth2/callback"))]
    pub callback_path: Option<String>,
    /// The path below the API's own that ends the session. Default `/oauth2/logout`.
    #[schemars(extend("default" = "/oauth2/logout"))]
    #[schemars(extend("x-access-neutral" = true))]
    pub logout_path: Option<String>,
    /// The URL that the browser is sent to after the logout.
    #[schemars(extend("x-access-neutral" = true))]
    pub post_logout_redirect_uri: Option<String>,
    /// The name of the session's cookie. Default `tidegate-session`.
    #[schemars(extend("default" = "tidegate-session"))]
    #[schemars(extend("x-access-neutral" = true))]
    pub cookie_name: Option<String>,
    /// Seconds after which the user must log in again, whatever the provider allows. Default 86400.
    #[schemars(range(min = 1), extend("default" = 86_400))]
    pub session_max_age: Option<u32>,
    /// Whether the endpoint gets the access token in `Authorization`. Default false.
    #[schemars(extend("x-access-neutral" = true))]
    pub forward_access_token: Option<bool>,
    /// PEM certificates that are trusted besides those of the system.
    #[schemars(extend("x-secret-references" = true))]
    pub trusted_certificates: Option<String>,
    /// Whether the provider is called through the edge's proxy. Default false.
    #[schemars(extend("x-access-neutral" = true))]
    pub use_system_proxy: Option<bool>,
}

/// How the client authenticates at the token and revocation endpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClientAuthentication {
    /// With its secret in `Authorization`.
    ClientSecretBasic,
    /// With its secret in the form.
    ClientSecretPost,
    /// As a public client, without a secret.
    None,
}

impl EnvironmentFields for OidcLoginConfig {
    fn fields(&mut self) -> Vec<Field<'_>> {
        let mut fields = vec![
            Field::new("issuer", Some(&mut self.issuer), "https://provider.invalid"),
            Field::new("clientId", Some(&mut self.client_id), "client"),
            Field::new(
                "postLogoutRedirectUri",
                self.post_logout_redirect_uri.as_mut(),
                "",
            ),
            Field::new(
                "trustedCertificates",
                self.trusted_certificates.as_mut(),
                "",
            ),
        ];
        for (name, text) in self.authorization_parameters.iter_mut().flatten() {
            let path = match name.as_str() {
                "acr_values" => "authorizationParameters.acr_values",
                "max_age" => "authorizationParameters.max_age",
                _ => continue,
            };
            fields.push(Field::new(path, Some(text), "0"));
        }
        let scopes = self.scopes.iter_mut().flatten();
        fields.extend(scopes.map(|scope| Field::new("scopes", Some(scope), "")));
        fields
    }
}

impl std::fmt::Debug for OidcLoginConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OidcLoginConfig")
            .field("issuer", &self.issuer)
            .finish_non_exhaustive()
    }
}
