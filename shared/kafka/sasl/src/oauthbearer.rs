//! OAUTHBEARER: a bearer token from an authorisation server. Source: RFC 7628.
//!
//! A bad token is rejected in two steps: the server sends an error, the client responds with
//! [`ACKNOWLEDGEMENT`], and only then does the authentication fail.

use std::fmt;

use crate::Malformed;

const MALFORMED: Malformed = Malformed("OAUTHBEARER");

/// Maximum size of a client message, in bytes.
const BYTES_MAX: usize = 64 * 1024;

/// Terminates every part of a message.
const SEPARATOR: char = '\u{1}';

/// The client's acknowledgement of an error.
pub const ACKNOWLEDGEMENT: &[u8] = b"\x01";

/// The server's error for a rejected token (RFC 7628 §3.2.2).
pub const INVALID_TOKEN: &[u8] = br#"{"status":"invalid_token"}"#;

/// A client's initial response.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Bearer<'a> {
    /// Its token.
    pub token: &'a str,
    /// The authorisation identity, if any.
    pub authzid: Option<&'a str>,
}

impl fmt::Debug for Bearer<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Bearer")
            .field("acting_as", &self.authzid)
            .finish_non_exhaustive()
    }
}

/// Reads a client's first message: `n,[a=authzid],^A auth=Bearer <token> ^A [key=value ^A]* ^A`.
///
/// # Errors
/// The message has another form.
pub fn read(message: &[u8]) -> Result<Bearer<'_>, Malformed> {
    if message.len() > BYTES_MAX {
        return Err(MALFORMED);
    }
    let text = std::str::from_utf8(message).map_err(|_bytes| MALFORMED)?;
    let (header, pairs) = text.split_once(SEPARATOR).ok_or(MALFORMED)?;
    let authzid = authzid(header)?;
    // One separator terminates the last pair, and another the message.
    let pairs = pairs.strip_suffix(SEPARATOR).ok_or(MALFORMED)?;
    let pairs = pairs.strip_suffix(SEPARATOR).ok_or(MALFORMED)?;
    let mut token = None;
    for pair in pairs.split(SEPARATOR) {
        let (key, value) = pair.split_once('=').ok_or(MALFORMED)?;
        if key.is_empty() || !key.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return Err(MALFORMED);
        }
        if key == "auth" && token.replace(value).is_some() {
            return Err(MALFORMED);
        }
    }
    let (scheme, token) = token
        .and_then(|auth| auth.split_once(' '))
        .ok_or(MALFORMED)?;
    let token = token.trim_matches(' ');
    if !scheme.eq_ignore_ascii_case("bearer") || token.is_empty() {
        return Err(MALFORMED);
    }
    Ok(Bearer { token, authzid })
}

fn authzid(header: &str) -> Result<Option<&str>, Malformed> {
    let names = header.strip_prefix("n,").or(header.strip_prefix("y,"));
    let name = names.and_then(|names| names.strip_suffix(','));
    match name.ok_or(MALFORMED)? {
        "" => Ok(None),
        name => {
            let name = name.strip_prefix("a=").filter(|name| !name.contains(','));
            name.filter(|name| !name.is_empty())
                .map(Some)
                .ok_or(MALFORMED)
        }
    }
}

/// A client's first message, with SASL extensions (KIP-342) as keys and values.
///
/// # Errors
/// The token or an extension holds bytes that the message cannot carry.
pub fn write(token: &str, extensions: &[(String, String)]) -> Result<Vec<u8>, Malformed> {
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(MALFORMED);
    }
    let mut message = format!("n,,{SEPARATOR}auth=Bearer {token}{SEPARATOR}");
    for (key, value) in extensions {
        let is_key = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphabetic());
        let is_value = value
            .bytes()
            .all(|byte| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte));
        if !is_key || key == "auth" || !is_value {
            return Err(MALFORMED);
        }
        message.push_str(&format!("{key}={value}{SEPARATOR}"));
    }
    message.push(SEPARATOR);
    Ok(message.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_rfc_example() {
        // RFC 7628 §4.1.
        let message = b"n,a=user@example.com,\x01host=server.example.com\x01port=143\x01\
            auth=Bearer vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\x01\x01";
        let bearer = read(message).unwrap();
        assert_eq!(bearer.token, "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==");
        assert_eq!(bearer.authzid, Some("user@example.com"));
    }

    #[test]
    fn what_is_written_can_be_read() {
        let message = write("a.b.c", &[]).unwrap();
        assert_eq!(message, b"n,,\x01auth=Bearer a.b.c\x01\x01");
        assert_eq!(read(&message).unwrap().token, "a.b.c");
        for token in ["", "a b", "a\u{1}b", "ä"] {
            assert_eq!(write(token, &[]), Err(MALFORMED), "{token}");
        }
    }

    #[test]
    fn extensions_follow_the_token_and_cannot_add_pairs() {
        let with = |key: &str, value: &str| write("t", &[(key.to_owned(), value.to_owned())]);
        let message = with("pool", "p 1").unwrap();
        assert_eq!(message, b"n,,\x01auth=Bearer t\x01pool=p 1\x01\x01");
        for (key, value) in [("auth", "x"), ("", "x"), ("a=b", "x"), ("a", "x\u{1}b=y")] {
            assert_eq!(with(key, value), Err(MALFORMED), "{key}");
        }
    }

    #[test]
    fn rejects_malformed_messages() {
        for message in [
            "",
            "\u{1}",
            "n,,\u{1}\u{1}",
            "n,,\u{1}auth=Bearer a\u{1}",
            "n,\u{1}auth=Bearer a\u{1}\u{1}",
            "p=x,,\u{1}auth=Bearer a\u{1}\u{1}",
            "n,b=x,\u{1}auth=Bearer a\u{1}\u{1}",
            "n,,\u{1}auth=Basic a\u{1}\u{1}",
            "n,,\u{1}auth=Bearer \u{1}\u{1}",
            "n,,\u{1}auth=Bearer a\u{1}auth=Bearer b\u{1}\u{1}",
            "n,,\u{1}auth=Bearer a\u{1}1=2\u{1}\u{1}",
            "n,,\u{1}auth=Bearer a\u{1}key\u{1}\u{1}",
        ] {
            assert_eq!(read(message.as_bytes()), Err(MALFORMED), "{message:?}");
        }
    }
}
