//! Configuration of `ssl-enforcement`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// TLS requirements for requests.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct SslEnforcementConfig {
    /// Whether the request must have come over TLS. Default true.
    #[schemars(extend("default" = true))]
    pub requires_ssl: Option<bool>,
    /// Whether the client must present a certificate. Default false.
    pub requires_client_authentication: Option<bool>,
    /// Where the client's certificate is found. Default `SESSION`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<CertificateLocation>")]
    #[schemars(extend("default" = "SESSION"))]
    #[schemars(extend("x-applies" = {"with": "requiresClientAuthentication", "values": ["true"], "default": "SESSION"}))]
    pub certificate_location: CertificateLocation,
    /// Header with the certificate as URL-encoded PEM, for `HEADER`. Default `ssl-client-cert`.
    #[schemars(extend("default" = "ssl-client-cert"))]
    #[schemars(extend("x-applies" = {"with": "certificateLocation", "values": ["HEADER"], "default": "ssl-client-cert"}))]
    pub certificate_header_name: Option<String>,
    /// Allowed clients, as X.500 names whose values may contain `?`, `*` and `**`. All are allowed
    /// if empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-applies" = {"with": "requiresClientAuthentication", "values": ["true"]}))]
    pub whitelist_client_certificates: Vec<String>,
    /// Whether to trust a TLS-terminating proxy's `X-Forwarded-Proto: https`, or `proto=https` in
    /// `Forwarded`. Default false.
    pub use_x_forwarded_proto: Option<bool>,
}

/// Where the client's certificate is found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum CertificateLocation {
    /// The TLS connection.
    #[default]
    Session,
    /// A header that a proxy in front of the edge sets.
    Header,
}
