//! Verifies the signature, certificate and dates of a message.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::message::Message;
use crate::access::jwt::{ParsedKeys, Signature, VerificationKey};

/// Prefix of the settings that hold keys; the key ID follows.
const SETTING_PREFIX: &str = "policy.jws.kid.";

/// Key ID used for messages without `kid`.
const DEFAULT_KEY_ID: &str = "default";

/// A verified payload and its signer.
pub(super) struct VerifiedMessage {
    pub(super) payload: Vec<u8>,
    /// The signer's certificate in DER.
    pub(super) certificate: Vec<u8>,
}

/// Verifies the signature, certificate and claims of each message.
pub(super) struct JwsVerifier {
    pub(super) checks_validity: bool,
    /// Cache of parsed keys, per algorithm.
    pub(super) keys: [ParsedKeys; 6],
}

impl JwsVerifier {
    /// Verifies everything except revocation and returns the payload.
    pub(super) fn verify(
        &self,
        body: &[u8],
        settings: &BTreeMap<String, String>,
        now_ms: u64,
    ) -> Result<VerifiedMessage, String> {
        let text = std::str::from_utf8(body).map_err(|_error| "the body is not UTF-8 text")?;
        let message = Message::parse(text)?;
        self.check_signature(&message, settings)?;
        self.check_certificate(&message, now_ms)?;
        let claims: Map<String, Value> = serde_json::from_slice(&message.payload)
            .map_err(|error| format!("payload: {error}"))?;
        check_time(&claims, now_ms)?;
        Ok(VerifiedMessage {
            payload: message.payload,
            certificate: message.certificate,
        })
    }

    /// Verifies the signature with a trusted key from the edge's settings.
    fn check_signature(
        &self,
        message: &Message<'_>,
        settings: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        let key_id = message.key_id.as_deref().unwrap_or(DEFAULT_KEY_ID);
        let name = format!("{SETTING_PREFIX}{key_id}");
        let Some(text) = settings.get(&name) else {
            return Err(format!("no setting {name}"));
        };
        let keys = &self.keys[cache_index(message.signature)];
        let signed = message.signed.as_bytes();
        keys.check(text, message.signature, signed, &message.signature_bytes)
    }

    /// Checks that the message's certificate is for the signing key.
    fn check_certificate(&self, message: &Message<'_>, now_ms: u64) -> Result<(), String> {
        let (_, certificate) = x509_parser::parse_x509_certificate(&message.certificate)
            .map_err(|_error| "x5c is not a certificate")?;
        let key = VerificationKey::public(certificate.public_key().raw, message.signature)
            .map_err(|error| format!("the certificate has {error}"))?;
        if !key.verifies(message.signed.as_bytes(), &message.signature_bytes) {
            return Err("the certificate does not match the signing key".to_owned());
        }
        let validity = certificate.validity();
        let now_s = i64::try_from(now_ms / 1000).unwrap_or(i64::MAX);
        let is_valid =
            (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&now_s);
        if self.checks_validity && !is_valid {
            return Err("the certificate is not valid now".to_owned());
        }
        Ok(())
    }
}

/// Returns the index of an algorithm's key cache.
fn cache_index(signature: Signature) -> usize {
    match signature {
        Signature::Rs384 => 1,
        Signature::Rs512 => 2,
        Signature::Ps256 => 3,
        Signature::Ps384 => 4,
        Signature::Ps512 => 5,
        // Parsing rejects all other algorithms.
        _ => 0,
    }
}

/// Checks `exp` and `nbf` (RFC 7519 §4.1), if the payload has them.
fn check_time(claims: &Map<String, Value>, now_ms: u64) -> Result<(), String> {
    let time = |name: &str| match claims.get(name) {
        None | Some(Value::Null) => Ok(None),
        Some(value) => value
            .as_f64()
            .map(Some)
            .ok_or_else(|| format!("{name} is not a timestamp")),
    };
    // Exact for all realistic timestamps.
    #[expect(
        clippy::cast_precision_loss,
        reason = "a float has 53 bits, a time in milliseconds 41"
    )]
    let now_s = now_ms as f64 / 1000.0;
    if time("exp")?.is_some_and(|end| end <= now_s) {
        return Err("the message has expired".to_owned());
    }
    if time("nbf")?.is_some_and(|start| start > now_s) {
        return Err("the message is not valid yet".to_owned());
    }
    Ok(())
}
