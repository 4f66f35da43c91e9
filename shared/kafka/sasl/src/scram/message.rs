//! The parts of messages: `x=value` with commas between them.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::keys::MALFORMED;
use crate::Malformed;

/// Maximum size of a message, in bytes.
const BYTES_MAX: usize = 4096;

/// The text of a message.
pub(super) fn text(message: &[u8]) -> Result<&str, Malformed> {
    if message.len() > BYTES_MAX {
        return Err(MALFORMED);
    }
    std::str::from_utf8(message).map_err(|_bytes| MALFORMED)
}

/// The value of a part that must begin with `name`.
pub(super) fn value<'a>(part: Option<&'a str>, name: &str) -> Result<&'a str, Malformed> {
    let value = part.and_then(|part| part.strip_prefix(name)?.strip_prefix('='));
    value.filter(|value| !value.is_empty()).ok_or(MALFORMED)
}

/// The bytes of a part in base64.
pub(super) fn bytes(part: Option<&str>, name: &str) -> Result<Vec<u8>, Malformed> {
    let encoded = value(part, name)?;
    STANDARD.decode(encoded).map_err(|_encoding| MALFORMED)
}

/// A nonce: visible ASCII without a comma.
pub(super) fn nonce(part: Option<&str>) -> Result<&str, Malformed> {
    let nonce = value(part, "r")?;
    let is_visible = nonce.bytes().all(|byte| byte.is_ascii_graphic());
    is_visible.then_some(nonce).ok_or(MALFORMED)
}

/// Escapes the commas and equals signs in a name.
pub(super) fn escaped(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// Unescapes a name.
pub(super) fn unescaped(written: &str) -> Result<String, Malformed> {
    let mut parts = written.split('=');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (sign, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (_, Some(rest)) => ('=', rest),
            _ => return Err(MALFORMED),
        };
        name.push(sign);
        name.push_str(rest);
    }
    Ok(name)
}
