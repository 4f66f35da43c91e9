//! A signed message in its compact form (RFC 7515 §7.1).

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::access::jwt::Signature;

/// Maximum size of the encoded header in bytes; it contains certificates.
const HEADER_BYTES_MAX: usize = 64 * 1024;

/// Allowed values of `typ` (RFC 7515 §4.1.9).
const TYPES: [&str; 3] = ["JOSE", "JSON", "JOSE+JSON"];

/// A parsed message, untrusted until its signature is verified.
#[derive(Debug)]
pub(super) struct Message<'t> {
    pub(super) signature: Signature,
    pub(super) key_id: Option<String>,
    /// The signer's certificate in DER.
    pub(super) certificate: Vec<u8>,
    /// The signing input.
    pub(super) signed: &'t str,
    pub(super) signature_bytes: Vec<u8>,
    pub(super) payload: Vec<u8>,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    typ: Option<String>,
    cty: Option<String>,
    #[serde(default)]
    x5c: Vec<String>,
    /// Critical extensions; none is supported.
    crit: Option<IgnoredAny>,
}

impl<'t> Message<'t> {
    /// Parses a message.
    ///
    /// # Errors
    /// Returns a description of the problem.
    pub(super) fn parse(text: &'t str) -> Result<Self, String> {
        let text = text.trim_ascii();
        let (signed, signature) = text.rsplit_once('.').ok_or("not a signed message")?;
        let (header, payload) = signed.split_once('.').ok_or("not a signed message")?;
        if header.len() > HEADER_BYTES_MAX {
            return Err("the header is too long".to_owned());
        }
        let header: Header =
            serde_json::from_slice(&decode(header)?).map_err(|error| format!("header: {error}"))?;
        if header.crit.is_some() {
            return Err("unsupported critical extension".to_owned());
        }
        let typ = header.typ.filter(|typ| !typ.is_empty());
        if typ.is_some_and(|typ| !TYPES.iter().any(|known| typ.eq_ignore_ascii_case(known))) {
            return Err("a typ other than JOSE, JSON and JOSE+JSON".to_owned());
        }
        let content = header.cty.unwrap_or_default().to_ascii_lowercase();
        let content = content.trim_prefix("application/");
        if !matches!(content, "" | "json") {
            return Err("a cty other than json".to_owned());
        }
        let certificate = header.x5c.first().ok_or("no x5c")?;
        Ok(Self {
            signature: algorithm(&header.alg)
                .ok_or_else(|| format!("unsupported algorithm {:?}", header.alg))?,
            key_id: header.kid.filter(|kid| !kid.is_empty()),
            certificate: STANDARD
                .decode(certificate)
                .map_err(|_error| "x5c is not valid Base64")?,
            signed,
            signature_bytes: decode(signature)?,
            payload: decode(payload)?,
        })
    }
}

/// Accepts only RSA algorithms, because the keys are RSA keys. A message cannot select HMAC or
/// `none`.
fn algorithm(name: &str) -> Option<Signature> {
    let known = [
        Signature::Rs256,
        Signature::Rs384,
        Signature::Rs512,
        Signature::Ps256,
        Signature::Ps384,
        Signature::Ps512,
    ];
    known.into_iter().find(|known| known.name() == name)
}

fn decode(part: &str) -> Result<Vec<u8>, String> {
    URL_SAFE_NO_PAD
        .decode(part)
        .map_err(|_error| "a part is not valid Base64".to_owned())
}
