//! Keeps the digits of integers beyond 64 bits, which the JSON parser rounds.

use tidegate_json::{Node, View};

/// Whether a value has a number that may have been such an integer.
pub(super) fn may_occur_in(value: Node<'_>) -> bool {
    match value.view() {
        View::Number(number) => {
            number.is_f64() && number.as_f64().is_some_and(|float| float.abs() > 9e18)
        }
        _ => value.children().any(may_occur_in),
    }
}

/// Turns the integers of a valid JSON text into strings, if they do not fit 64 bits.
pub(super) fn quoted(json: &[u8]) -> Vec<u8> {
    let is_numeric = |byte: &u8| byte.is_ascii_digit() || b"+-.eE".contains(byte);
    let mut out = Vec::with_capacity(json.len());
    let (mut is_in_string, mut is_escaped) = (false, false);
    for token in json.chunk_by(|one, next| is_numeric(one) && is_numeric(next)) {
        is_in_string ^= token == b"\"" && !is_escaped;
        is_escaped = token == b"\\" && !is_escaped;
        let quote = (!is_in_string && is_long_integer(token)).then_some(b'"');
        out.extend(quote);
        out.extend_from_slice(token);
        out.extend(quote);
    }
    out
}

fn is_long_integer(token: &[u8]) -> bool {
    token
        .iter()
        .all(|byte| byte.is_ascii_digit() || *byte == b'-')
        && std::str::from_utf8(token).is_ok_and(|text| text.parse::<i64>().is_err())
}
