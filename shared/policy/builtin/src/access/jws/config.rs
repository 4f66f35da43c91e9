//! Configuration of `jws`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Checks on the signer's certificate.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct JwsConfig {
    /// Whether the certificate must be valid now.
    #[schemars(extend("x-safe-default" = true))]
    pub check_certificate_validity: Option<bool>,
    /// Whether the certificate is checked against its CA's revocation lists. Default false.
    pub check_certificate_revocation: Option<bool>,
}
