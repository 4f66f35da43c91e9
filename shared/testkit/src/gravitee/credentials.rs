//! The tokens and certificates of applications. Each follows from the client ID, so it is the same in every response.

use aws_lc_rs::{digest, hmac};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use rcgen::{CertificateParams, KeyPair};
use serde_json::json;

use super::model::{Application, FUTURE_MS};

/// The key of every JWT plan.
pub(super) const JWT_KEY: &str = "stand-in-key-that-signs-all-the-tokens";
/// The start of an Ed25519 key in PKCS #8 (RFC 8410). Any 32 bytes complete it.
const ED25519_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

impl Application {
    /// Returns a JWT, if it has a client ID.
    #[must_use]
    pub fn token(&self) -> Option<String> {
        let client_id = self.client_id.as_ref()?;
        let parts = [
            json!({"alg": "HS256"}),
            json!({"client_id": client_id, "exp": FUTURE_MS / 1000}),
        ];
        let signed = parts
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let key = hmac::Key::new(hmac::HMAC_SHA256, JWT_KEY.as_bytes());
        let signature = URL_SAFE_NO_PAD.encode(hmac::sign(&key, signed.as_bytes()));
        Some(format!("{signed}.{signature}"))
    }

    /// Returns its client certificate as PEM, if it has a client ID.
    #[must_use]
    pub fn certificate(&self) -> Option<String> {
        let client_id = self.client_id.as_ref()?;
        let seed = digest::digest(&digest::SHA256, client_id.as_bytes());
        let key = KeyPair::try_from([ED25519_PREFIX, seed.as_ref()].concat()).ok()?;
        let params = CertificateParams::new([format!("{client_id}.test")]).ok()?;
        Some(params.self_signed(&key).ok()?.pem())
    }
}
