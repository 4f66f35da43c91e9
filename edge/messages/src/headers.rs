//! The headers of a message, for protocols that cannot carry all bytes.

use std::borrow::Cow;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use tidegate_policy::Message;

/// Marks a tombstone in a request to `http-post`, and in one to a callback.
pub(crate) const TOMBSTONE: &str = "tidegate-tombstone";

/// Returns the name and the text under which a value passes where it cannot as it is.
pub(crate) fn encoded(name: &str, value: &[u8]) -> (String, String) {
    (format!("{name}-base64"), STANDARD.encode(value))
}

/// Whether bytes are text without control characters. A small binary number is valid UTF-8, but XML and SSE would change it.
pub(crate) fn is_printable(bytes: &[u8]) -> bool {
    std::str::from_utf8(bytes).is_ok_and(|text| !text.contains(char::is_control))
}

/// Returns the headers as text. A value that is not UTF-8, or has a character that is not `is_allowed`, is [`encoded`].
pub(crate) fn texts(
    message: &Message,
    is_allowed: fn(char) -> bool,
) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
    message
        .headers
        .iter()
        .map(move |(name, value)| match std::str::from_utf8(value) {
            Ok(text) if text.chars().all(is_allowed) => (name.as_str().into(), text.into()),
            _ => {
                let (name, text) = encoded(name, value);
                (name.into(), text.into())
            }
        })
}
