//! Configuration of `generate-http-signature`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::access::http_signature::{Algorithm, SignatureScheme};
use crate::configuration::null_as_default;

/// How the request to the endpoint is signed.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct GenerateHttpSignatureConfig {
    /// Where the signature is written. Default `AUTHORIZATION`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<SignatureScheme>")]
    #[schemars(extend("default" = "AUTHORIZATION"))]
    pub scheme: SignatureScheme,
    /// The signature's `keyId`, with expressions.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    #[schemars(extend("x-secret-references" = true))]
    pub key_id: String,
    /// Signing secret, with expressions.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    #[schemars(extend("x-secret" = true, "x-secret-references" = true))]
    pub secret: String,
    /// Signature algorithm. Default `HMAC_SHA256`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Algorithm>")]
    #[schemars(extend("default" = "HMAC_SHA256"))]
    pub algorithm: Algorithm,
    /// Headers to sign, in order; the request must have them.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub headers: Vec<String>,
    /// Whether the method, path, query and headers are signed as the endpoint gets them, and not as the step sees them.
    #[schemars(extend("x-since" = 9, "x-safe-default" = true))]
    #[schemars(extend("x-applies" = {"with": "headers"}))]
    pub sign_sent_request: Option<bool>,
    /// Whether the time of signing is signed as `(created)`. Default true.
    #[schemars(extend("default" = true))]
    pub created: Option<bool>,
    /// Whether the expiry time is signed as `(expires)`. Default true.
    #[schemars(extend("default" = true))]
    pub expires: Option<bool>,
    /// Validity of the signature in seconds. Default 3.
    #[schemars(extend("default" = 3))]
    #[schemars(extend("x-applies" = {"unless": "expires", "values": ["false"], "default": 3}))]
    pub validity_duration: Option<u32>,
}
