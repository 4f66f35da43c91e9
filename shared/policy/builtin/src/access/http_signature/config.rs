//! Configuration of `http-signature`.

use schemars::JsonSchema;
use serde::Deserialize;

use super::signing::{Algorithm, SignatureScheme};
use crate::configuration::null_as_default;

/// Which signatures of requests are accepted.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct HttpSignatureConfig {
    /// Where the signature is. Default `AUTHORIZATION`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<SignatureScheme>")]
    #[schemars(extend("default" = "AUTHORIZATION"))]
    pub scheme: SignatureScheme,
    /// Shared secret. May contain expressions, which can read `#keyId`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    #[schemars(extend("x-secret" = true, "x-secret-references" = true))]
    pub secret: String,
    /// Accepted algorithms; all if empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<Algorithm>>")]
    pub algorithms: Vec<Algorithm>,
    /// Headers that must be signed.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub enforce_headers: Vec<String>,
    /// Seconds by which the signer's clock may be ahead. Default 30.
    #[schemars(extend("default" = 30))]
    pub clock_skew: Option<u32>,
    /// Seconds for which a signed `Date` or `(created)` is accepted. A signature must cover one of them, or `(expires)`. 0 turns both checks off.
    #[schemars(extend("x-since" = 9, "x-safe-default" = 300, "x-v1-default" = 0))]
    pub max_age: Option<u32>,
    /// Whether the signature is URL-decoded before it is compared. Default false.
    pub decode_signature: Option<bool>,
    /// Whether string values must be quoted. Default true.
    #[schemars(extend("default" = true))]
    pub strict_mode: Option<bool>,
}
