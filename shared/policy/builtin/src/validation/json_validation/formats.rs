//! The formats that Gravitee's validator adds to JSON Schema, or reads more widely.

use std::sync::LazyLock;

use jsonschema::Validator;
use serde_json::{Value, json};

use crate::validation::json_schema::Options;

static DATE_TIME: LazyLock<StandardFormat> = LazyLock::new(|| StandardFormat::new("date-time"));
static JSON_POINTER: LazyLock<StandardFormat> =
    LazyLock::new(|| StandardFormat::new("json-pointer"));
static URI_REFERENCE: LazyLock<StandardFormat> =
    LazyLock::new(|| StandardFormat::new("uri-reference"));

/// Adds the formats to the options of a schema.
pub(super) fn with_formats(options: Options<'_>, is_draft_4: bool) -> Options<'_> {
    let options = options
        .with_format("base64", is_base64)
        .with_format("date-time", is_date_time)
        .with_format("json-pointer", |text| JSON_POINTER.accepts(text))
        .with_format("mac", |text| has_hex_groups(text, ':', &[2; 6]))
        .with_format("md5", |text| is_hex(text, 32))
        .with_format("sha1", |text| is_hex(text, 40))
        .with_format("sha256", |text| is_hex(text, 64))
        .with_format("sha512", |text| is_hex(text, 128))
        .with_format("uuid", |text| has_hex_groups(text, '-', &[8, 4, 4, 4, 12]));
    // Later drafts have `uri-reference`, so an author who writes `uri` there asks for a scheme.
    if is_draft_4 {
        options.with_format("uri", is_reference)
    } else {
        options
    }
}

/// A format of the library, which exposes its checks only through schemas.
struct StandardFormat(Option<Validator>);

impl StandardFormat {
    fn new(name: &str) -> Self {
        Self(jsonschema::draft7::new(&json!({"format": name})).ok())
    }

    fn accepts(&self, text: impl Into<Value>) -> bool {
        let text: Value = text.into();
        self.0.as_ref().is_some_and(|format| format.is_valid(&text))
    }
}

/// RFC 3339, also with the offsets `+01` and `+0100` of ISO 8601.
fn is_date_time(text: &str) -> bool {
    let offset = text.rsplit(['+', '-']).next().unwrap_or_default();
    match offset.len() {
        2 => DATE_TIME.accepts(format!("{text}:00")),
        4 if offset.is_ascii() => {
            let (start, minutes) = text.split_at(text.len() - 2);
            DATE_TIME.accepts(format!("{start}:{minutes}"))
        }
        _ => DATE_TIME.accepts(text),
    }
}

/// A reference of RFC 3986, also with visible characters beyond ASCII, and with brackets after the path.
fn is_reference(text: &str) -> bool {
    let path_end = text.find(['?', '#']).unwrap_or(text.len());
    let ascii = text.char_indices().map(|(at, char)| match char {
        '[' | ']' if at > path_end => '_',
        _ if char.is_ascii() || char.is_control() || char.is_whitespace() => char,
        _ => '_',
    });
    URI_REFERENCE.accepts(ascii.collect::<String>())
}

fn is_base64(text: &str) -> bool {
    let digits = text.trim_end_matches('=');
    text.len().is_multiple_of(4)
        && text.len() - digits.len() <= 2
        && digits
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/'))
}

fn is_hex(text: &str, length: usize) -> bool {
    text.len() == length && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn has_hex_groups(text: &str, separator: char, lengths: &[usize]) -> bool {
    let mut groups = text.split(separator);
    lengths
        .iter()
        .all(|length| groups.next().is_some_and(|group| is_hex(group, *length)))
        && groups.next().is_none()
}
