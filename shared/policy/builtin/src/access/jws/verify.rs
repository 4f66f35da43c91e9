//! Verifies the signature, certificate and dates of a message.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::message::Message;
use crate::access::jwt::{ParsedKeys, Signature, VerificationKey};

/// Beginning of the settings that hold keys: the key id follows.
const SETTING: &str = "policy.jws.kid.";

/// Key id in the settings for messages that name none.
const DEFAULT_KEY_ID: &str = "default";

/// What a signer said.
pub(super) struct Signed {
    pub(super) payload: Vec<u8>,
    /// The signer's certificate in DER.
    pub(super) certificate: Vec<u8>,
}

/// What is checked of every message.
pub(super) struct Check {
    pub(super) wants_validity: bool,
    /// Keys parsed before, by algorithm.
    pub(super) keys: [ParsedKeys; 6],
}

impl Check {
    /// Returns what was signed, all but revocations checked.
    pub(super) fn signed(
        &self,
        body: &[u8],
        settings: &BTreeMap<String, String>,
        now_ms: u64,
    ) -> Result<Signed, String> {
        let text = std::str::from_utf8(body).map_err(|_error| "a body that is no text")?;
        let message = Message::parse(text)?;
        self.check_signature(&message, settings)?;
        self.check_certificate(&message, now_ms)?;
        let claims: Map<String, Value> = serde_json::from_slice(&message.payload)
            .map_err(|error| format!("payload: {error}"))?;
        check_time(&claims, now_ms)?;
        Ok(Signed {
            payload: message.payload,
            certificate: message.certificate,
        })
    }

    /// The node says whose messages are taken.
    fn check_signature(
        &self,
        message: &Message<'_>,
        settings: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        let key_id = message.key_id.as_deref().unwrap_or(DEFAULT_KEY_ID);
        let name = format!("{SETTING}{key_id}");
        let Some(text) = settings.get(&name) else {
            return Err(format!("no setting {name}"));
        };
        let keys = &self.keys[place(message.signature)];
        let signed = message.signed.as_bytes();
        keys.check(text, message.signature, signed, &message.signature_bytes)
    }

    /// The certificate that the message carries must be of the same key.
    fn check_certificate(&self, message: &Message<'_>, now_ms: u64) -> Result<(), String> {
        let (_, certificate) = x509_parser::parse_x509_certificate(&message.certificate)
            .map_err(|_error| "an x5c that is no certificate")?;
        let key = VerificationKey::public(certificate.public_key().raw, message.signature)
            .map_err(|error| format!("the certificate has {error}"))?;
        if !key.verifies(message.signed.as_bytes(), &message.signature_bytes) {
            return Err("the certificate is of another key".to_owned());
        }
        let validity = certificate.validity();
        let now_s = i64::try_from(now_ms / 1000).unwrap_or(i64::MAX);
        let is_valid =
            (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&now_s);
        if self.wants_validity && !is_valid {
            return Err("the certificate is not valid now".to_owned());
        }
        Ok(())
    }
}

/// Where the keys of an algorithm are kept.
fn place(signature: Signature) -> usize {
    match signature {
        Signature::Rs384 => 1,
        Signature::Rs512 => 2,
        Signature::Ps256 => 3,
        Signature::Ps384 => 4,
        Signature::Ps512 => 5,
        // The message takes no other.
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
            .ok_or_else(|| format!("{name} is no time")),
    };
    // Precise for all times that clocks show.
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
