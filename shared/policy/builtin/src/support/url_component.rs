//! Percent-encoding of one path segment or query value.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

/// All but the unreserved characters (RFC 3986 §2.3). Some servers, Keycloak among them, reject those when encoded.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Percent-encodes every character of `text` that is not unreserved.
#[must_use]
pub fn encode_url_component(text: &str) -> PercentEncode<'_> {
    // As path segments these would name another path.
    let is_dot_segment = matches!(text, "." | "..");
    utf8_percent_encode(
        text,
        if is_dot_segment {
            NON_ALPHANUMERIC
        } else {
            RESERVED
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unreserved_characters_stay() {
        for (text, expected) in [
            ("my-realm_1.0~x", "my-realm_1.0~x"),
            ("a b/c?d&é", "a%20b%2Fc%3Fd%26%C3%A9"),
            ("..", "%2E%2E"),
        ] {
            assert_eq!(encode_url_component(text).to_string(), expected);
        }
    }
}
