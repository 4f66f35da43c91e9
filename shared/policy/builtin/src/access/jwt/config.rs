//! Configuration of `jwt`.

use std::{collections::BTreeMap, fmt};

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use tidegate_policy::ConfigError;

use super::algorithm::Signature;
use crate::{
    access::{
        claim_rules::ClaimRule,
        public_issuers::{is_public, missing_rule, missing_tenant},
    },
    configuration::{null_as_default, read},
};

/// Which tokens are accepted, where their keys come from, and what is forwarded.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Requires a token of {issuer}", "Requires a token signed with {signature}"],
    "rows": [
        {"issuer": "Issuer"},
        {"audiences": "Audiences"},
        {"requiredScopes": "Required scopes"},
        {"claimHeaders": "Headers with claims"},
        {"requireSubscription": "Require a subscription"},
        {"signature": "Signature", "publicKeyResolver": "Source of the key"},
        {"resolverParameter": "Key, or URL of the key set"},
    ],
}))]
#[schemars(extend("x-instead" = {
    "secret": "`resolverParameter`, with `signature: HMAC_HS256` or another HMAC",
    "key": "`resolverParameter`, with the key's `signature`",
    "publicKey": "`resolverParameter`, with the key's `signature`",
    "jwksUrl": "`resolverParameter`, with `publicKeyResolver: JWKS_URL`",
    "jwksUri": "`resolverParameter`, with `publicKeyResolver: JWKS_URL`",
}))]
pub struct JwtConfig {
    /// The `iss` that a token must have, with expressions. Without `resolverParameter`, the keys are found by OpenID Connect
    /// discovery. It needs `audiences` or `anyAudience`.
    #[schemars(extend("x-since" = 8))]
    pub issuer: Option<String>,
    /// The audiences of this API, with expressions. The token's `aud` must have one of them.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-since" = 8))]
    pub audiences: Vec<String>,
    /// Whether tokens for any audience are accepted, instead of `audiences`.
    #[schemars(extend("x-since" = 9, "x-access-neutral" = true))]
    pub any_audience: Option<bool>,
    /// Whether a token needs `exp`, and its expiry ends the streams that it has opened. With an `issuer`, it needs `exp` unless this is false.
    #[schemars(extend("x-since" = 9, "x-safe-default" = true, "x-safe-unless" = ["issuer"]))]
    pub require_expiry: Option<bool>,
    /// Who is admitted: the tokens that match any of these rules. Without rules, all are.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<ClaimRule>>")]
    #[schemars(extend("x-since" = 9))]
    pub allow: Vec<ClaimRule>,
    /// The scopes that a token must all have, in its claim `scope` or `scp`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-since" = 8))]
    pub required_scopes: Vec<String>,
    /// The roles that a token must all have, in its claim `roles`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-since" = 9))]
    pub required_roles: Vec<String>,
    /// The claim that the backend gets in each of these headers. A plan removes them from all requests, a step from its own.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    #[schemars(extend("x-since" = 8, "x-access-neutral" = true))]
    pub claim_headers: BTreeMap<String, String>,
    /// Whether `claimHeaders` leaves out an `email` or a `phone_number` that the provider has not verified.
    #[schemars(extend("x-since" = 9, "x-safe-default" = true, "x-access-neutral" = true))]
    #[schemars(extend("x-applies" = {"with": "claimHeaders"}))]
    pub omit_unverified_claims: Option<bool>,
    /// Whether the token's client needs a subscription to the plan. Default true.
    #[schemars(extend("default" = true, "x-since" = 8))]
    pub require_subscription: Option<bool>,
    /// Signature algorithm; tokens that use another are rejected. Default `RSA_RS256`, or for a key set, that of each key.
    #[schemars(extend("default" = "RSA_RS256"))]
    pub signature: Option<Signature>,
    /// Where the key is found. Default `GIVEN_KEY`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<KeyResolver>")]
    #[schemars(extend("default" = "GIVEN_KEY"))]
    pub public_key_resolver: KeyResolver,
    /// The key (PEM, JWK, `ssh-rsa` or secret) or the URL of the key set; may have expressions.
    #[schemars(extend("x-sensitive" = true, "x-secret-references" = true))]
    #[schemars(extend("x-applies" = {"unless": "publicKeyResolver", "values": ["GATEWAY_KEYS"]}))]
    pub resolver_parameter: Option<String>,
    /// Connect timeout for the key set URL, in milliseconds. Default 2000.
    #[schemars(extend("default" = 2000))]
    #[schemars(extend("x-applies" = {"with": "publicKeyResolver", "values": ["JWKS_URL"], "default": 2000}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub connect_timeout: Option<u64>,
    /// Request timeout for the key set URL, in milliseconds. Default 2000.
    #[schemars(extend("default" = 2000))]
    #[schemars(extend("x-applies" = {"with": "publicKeyResolver", "values": ["JWKS_URL"], "default": 2000}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub request_timeout: Option<u64>,
    /// Whether redirects of the URL of the key set are followed.
    #[schemars(extend("x-applies" = {"with": "publicKeyResolver", "values": ["JWKS_URL"]}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub follow_redirects: Option<bool>,
    /// Whether the key set is fetched through the proxy of the edge.
    #[schemars(extend("x-applies" = {"with": "publicKeyResolver", "values": ["JWKS_URL"]}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub use_system_proxy: Option<bool>,
    /// Whether all claims are put into the attribute `jwt.claims`.
    #[schemars(extend("x-access-neutral" = true, "x-v2-default" = true))]
    pub extract_claims: Option<bool>,
    /// The name of a cookie that can have the token, besides `Authorization` and the query.
    #[schemars(extend("x-since" = 9))]
    pub cookie_name: Option<String>,
    /// Whether the backend sees the token, in `Authorization`, the query or the cookie. Default true.
    #[schemars(extend("default" = true))]
    #[schemars(extend("x-access-neutral" = true))]
    pub propagate_auth_header: Option<bool>,
    /// Claim that names the user. Default `sub`.
    #[schemars(extend("default" = "sub"))]
    pub user_claim: Option<String>,
    /// Claim that names the client; else `azp` or `client_id`. Without `issuer`, `aud` comes between them.
    pub client_id_claim: Option<String>,
    /// Whether the token must belong to the client's certificate (RFC 8705 §3).
    pub confirmation_method_validation: Option<ConfirmationConfig>,
    /// Validation of the token's `typ` header.
    pub token_typ_validation: Option<TypConfig>,
    /// Check against a list of revoked tokens.
    #[schemars(extend("x-secret-references" = true))]
    pub revocation_check: Option<RevocationConfig>,
}

/// Where the key of a token is found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(extend("x-form" = {"labels": {"GIVEN_KEY": "The issuer, or a given key", "JWKS_URL": "A key set", "GATEWAY_KEYS": "The edge"}}))]
pub enum KeyResolver {
    /// The parameter is the key.
    #[default]
    #[serde(rename = "GIVEN_KEY")]
    GivenKey,
    /// The settings of the edge hold a key per issuer and key ID.
    #[serde(rename = "GATEWAY_KEYS")]
    GatewayKeys,
    /// The parameter is the URL of a JSON web key set.
    #[serde(rename = "JWKS_URL")]
    JwksUrl,
}

/// Whether the token must belong to the client's certificate.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ConfirmationConfig {
    /// Whether a token without a confirmation is accepted.
    pub ignore_missing: Option<bool>,
    /// Confirmation by the thumbprint of the client's certificate.
    pub certificate_bound_thumbprint: Option<ThumbprintConfig>,
}

/// Confirmation by the thumbprint of the client's certificate.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ThumbprintConfig {
    /// Whether the thumbprint is checked.
    pub enabled: Option<bool>,
    /// Whether the certificate is read from a header instead of the TLS connection.
    #[schemars(extend("x-applies" = {"with": "enabled", "values": ["true"]}))]
    pub extract_certificate_from_header: Option<bool>,
    /// Header with the certificate as URL-encoded PEM. Default `ssl-client-cert`.
    #[schemars(extend("default" = "ssl-client-cert"))]
    #[schemars(extend("x-applies" = {"with": "extractCertificateFromHeader", "values": ["true"], "default": "ssl-client-cert"}))]
    pub header_name: Option<String>,
}

/// Which types of tokens are accepted.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct TypConfig {
    /// Whether the type is checked.
    pub enabled: Option<bool>,
    /// Whether a token without a type is accepted.
    pub ignore_missing: Option<bool>,
    /// Accepted types. Default `JWT` alone.
    #[schemars(extend("default" = ["JWT"]))]
    #[schemars(extend("x-applies" = {"with": "enabled", "values": ["true"]}))]
    pub expected_values: Option<Vec<String>>,
    /// Whether types are compared case-insensitively.
    pub ignore_case: Option<bool>,
}

/// Check against a list of revoked tokens.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RevocationConfig {
    /// Whether the check is enabled.
    pub enabled: Option<bool>,
    /// Claim whose values are in the list. Default `jti`.
    #[schemars(extend("default" = "jti"))]
    pub revocation_claim: Option<String>,
    /// URL of the list: plain text with a value in each line.
    #[schemars(extend("x-applies" = {"with": "enabled", "values": ["true"]}))]
    #[schemars(extend("x-secret-references" = true))]
    pub revocation_list_url: Option<String>,
    /// Seconds after which the list is fetched again. Default 300.
    #[schemars(extend("default" = 300))]
    #[schemars(extend("x-access-neutral" = true))]
    pub refresh_interval: Option<u64>,
    /// Connect timeout in milliseconds. Default 2000.
    #[schemars(extend("default" = 2000))]
    #[schemars(extend("x-access-neutral" = true))]
    pub connect_timeout: Option<u64>,
    /// Request timeout in milliseconds. Default 2000.
    #[schemars(extend("default" = 2000))]
    #[schemars(extend("x-access-neutral" = true))]
    pub request_timeout: Option<u64>,
    /// Whether redirects of the URL are followed.
    #[schemars(extend("x-access-neutral" = true))]
    pub follow_redirects: Option<bool>,
    /// Whether the list is fetched through the proxy of the edge.
    #[schemars(extend("x-access-neutral" = true))]
    pub use_system_proxy: Option<bool>,
    /// Authentication for the list's URL.
    #[schemars(extend("x-secret-references" = true))]
    #[schemars(extend("x-access-neutral" = true))]
    pub auth: Option<ListSecurity>,
}

/// Authentication for the revocation list's URL.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ListSecurity {
    /// Authentication type. Default `none`.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ListSecurityKind>")]
    #[schemars(extend("default" = "none"))]
    pub kind: ListSecurityKind,
    /// Username and password, for `basic`.
    #[schemars(extend("x-applies" = {"with": "type", "values": ["basic"]}))]
    #[schemars(extend("x-secret-references" = true))]
    pub basic: Option<ListUser>,
    /// A bearer token, for `token`.
    #[schemars(extend("x-applies" = {"with": "type", "values": ["token"]}))]
    #[schemars(extend("x-secret-references" = true))]
    pub token: Option<ListToken>,
}

/// Authentication type for the revocation list's URL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ListSecurityKind {
    /// No authentication.
    #[default]
    None,
    /// Username and password.
    Basic,
    /// A bearer token.
    Token,
}

/// Username and password.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ListUser {
    /// The username.
    #[schemars(extend("x-secret-references" = true))]
    pub username: Option<String>,
    /// The password.
    #[schemars(extend("x-secret" = true))]
    #[schemars(extend("x-secret-references" = true))]
    pub password: Option<String>,
}

/// A bearer token.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ListToken {
    /// The token.
    #[schemars(extend("x-secret" = true))]
    #[schemars(extend("x-secret-references" = true))]
    pub value: Option<String>,
}

impl fmt::Debug for ListUser {
    /// Does not show the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ListUser")
            .field("username", &self.username)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for ListToken {
    /// Does not show the token.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ListToken").finish_non_exhaustive()
    }
}

impl JwtConfig {
    /// Parses the `configuration` of a plan's `security`.
    ///
    /// # Errors
    /// Fails on the first invalid field.
    pub fn parse(configuration: &Value) -> Result<Self, ConfigError> {
        read(configuration)
    }

    /// Returns whether public keys verify the tokens, so that a provider may sign for other APIs too, and no field decides on the audience.
    #[must_use]
    pub fn ignores_audience(&self) -> bool {
        self.signature
            .and_then(Signature::secret_algorithm)
            .is_none()
            && self.audiences.is_empty()
            && self.any_audience != Some(true)
    }

    /// Returns the error for a configuration that admits everyone at a public provider, unless subscriptions restrict it.
    #[must_use]
    pub fn missing_rule(&self) -> Option<ConfigError> {
        let mut sources = self.issuer.iter().chain(&self.resolver_parameter);
        // Without an issuer, another tenant could assign the roles.
        let requires_roles = self.issuer.is_some() && !self.required_roles.is_empty();
        let is_open = self.allow.is_empty() && self.required_scopes.is_empty() && !requires_roles;
        (is_open && sources.any(|url| is_public(url))).then(missing_rule)
    }

    /// Returns the error for an `issuer` at Microsoft Entra ID that no token has.
    #[must_use]
    pub fn missing_tenant(&self) -> Option<ConfigError> {
        missing_tenant(self.issuer.as_deref()?)
    }
}
