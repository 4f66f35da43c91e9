//! The forms in which a value appears after a policy or a logger has encoded it.

use base64::{
    Engine as _,
    engine::GeneralPurpose,
    prelude::{BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD},
};
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use zeroize::Zeroizing;

/// RFC 3986: all but the unreserved characters.
const COMPONENT: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
/// HTML forms, and Java's `URLEncoder`.
const FORM: &AsciiSet = &COMPONENT.add(b'~').remove(b'*').remove(b' ');
/// What `transform-queryparams` escapes.
const QUERY: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'&')
    .add(b'<')
    .add(b'>');

/// Returns the value itself and its encoded forms. Several may be equal.
pub(crate) fn encodings(value: &str) -> Vec<Zeroizing<String>> {
    let value = value.trim();
    let json = Zeroizing::new(json_escaped(value));
    let hex: Zeroizing<String> = Zeroizing::new(value.bytes().flat_map(hex_digits).collect());
    let form = Zeroizing::new(utf8_percent_encode(value, FORM).to_string());
    let mut forms = vec![
        value.to_owned(),
        json.to_string(),
        // A JSON body in a JSON log.
        json_escaped(&json),
        utf8_percent_encode(value, COMPONENT).to_string(),
        utf8_percent_encode(value, QUERY).to_string(),
        form.replace(' ', "+"),
        hex.to_string(),
        hex.to_uppercase(),
    ];
    for engine in [&BASE64_STANDARD_NO_PAD, &BASE64_URL_SAFE_NO_PAD] {
        forms.extend((0..3).map(|offset| base64_at(engine, value, offset)));
    }
    forms.into_iter().map(Zeroizing::new).collect()
}

fn json_escaped(text: &str) -> String {
    let quoted = Zeroizing::new(serde_json::to_string(text).unwrap_or_default());
    quoted
        .get(1..quoted.len().saturating_sub(1))
        .unwrap_or_default()
        .to_owned()
}

fn hex_digits(byte: u8) -> [char; 2] {
    [byte >> 4, byte & 15].map(|digit| char::from_digit(digit.into(), 16).unwrap_or_default())
}

/// Returns the Base64 characters that depend on `value` alone when `offset` other bytes precede it, as the user name
/// precedes the password in `Authorization: Basic`.
fn base64_at(engine: &GeneralPurpose, value: &str, offset: usize) -> String {
    let bytes = Zeroizing::new([&[0; 2][..offset], value.as_bytes()].concat());
    let encoded = Zeroizing::new(engine.encode(&*bytes));
    let own = (offset * 8).div_ceil(6)..bytes.len() * 8 / 6;
    encoded.get(own).unwrap_or_default().to_owned()
}
