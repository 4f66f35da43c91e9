//! Signing secrets and the `v1` signature.

use std::{fmt, ops::RangeInclusive, str::FromStr};

use aws_lc_rs::hmac::{Context, HMAC_SHA256, Key};
use base64::{Engine as _, engine::general_purpose::STANDARD};

/// The header with the ID of the message, which is the same for all attempts.
pub const ID: &str = "webhook-id";
/// The header with the time of the attempt, in Unix seconds.
pub const TIMESTAMP: &str = "webhook-timestamp";
/// The header with the result of [`sign`].
pub const SIGNATURE: &str = "webhook-signature";

const PREFIX: &str = "whsec_";
const SECRET_BYTES: RangeInclusive<usize> = 24..=64;

/// A parsed signing secret.
pub struct SigningSecret(Key);

/// A text that is not a signing secret.
#[derive(Debug, thiserror::Error)]
#[error("whsec_ and the base64 of 24 to 64 random bytes")]
pub struct InvalidSecret;

impl SigningSecret {
    /// Returns the text of the secret that consists of these random bytes.
    #[must_use]
    pub fn encode(bytes: &[u8; 32]) -> String {
        format!("{PREFIX}{}", STANDARD.encode(bytes))
    }
}

impl FromStr for SigningSecret {
    type Err = InvalidSecret;

    fn from_str(text: &str) -> Result<Self, InvalidSecret> {
        let bytes = text
            .strip_prefix(PREFIX)
            .and_then(|encoded| STANDARD.decode(encoded).ok());
        let bytes = bytes
            .filter(|bytes| SECRET_BYTES.contains(&bytes.len()))
            .ok_or(InvalidSecret)?;
        Ok(Self(Key::new(HMAC_SHA256, &bytes)))
    }
}

impl fmt::Debug for SigningSecret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("[redacted]")
    }
}

/// Returns one signature per secret, separated by spaces. `id` must not contain a dot.
pub fn sign<'a>(
    secrets: impl IntoIterator<Item = &'a SigningSecret>,
    id: &str,
    timestamp: &str,
    body: &[u8],
) -> String {
    let mut signatures = String::with_capacity(48);
    for SigningSecret(key) in secrets {
        let mut context = Context::with_key(key);
        for part in [id.as_bytes(), b".", timestamp.as_bytes(), b".", body] {
            context.update(part);
        }
        signatures.push_str(if signatures.is_empty() { "v1," } else { " v1," });
        STANDARD.encode_string(context.sign(), &mut signatures);
    }
    signatures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_secret_adds_a_signature() {
        let [new, old] = [1, 2].map(|byte| {
            SigningSecret::encode(&[byte; 32])
                .parse::<SigningSecret>()
                .unwrap()
        });
        let signed = |secrets: &[&SigningSecret]| {
            sign(secrets.iter().copied(), "msg_1", "1700000000", b"{}")
        };
        // From `openssl dgst -sha256 -mac HMAC`.
        assert_eq!(
            signed(&[&new]),
            "v1,xtZ05xWlw5OgOLjDd6HtOXxhC1OXgHe80DYwEPUhaCI="
        );
        assert_eq!(
            signed(&[&new, &old]),
            format!("{} {}", signed(&[&new]), signed(&[&old]))
        );
    }

    #[test]
    fn short_and_malformed_secrets_are_rejected() {
        for text in [
            "",
            "whsec_",
            "whsec_c2hvcnQ=",
            "whsec_!",
            &STANDARD.encode([1; 32]),
        ] {
            assert!(text.parse::<SigningSecret>().is_err(), "{text}");
        }
    }
}
