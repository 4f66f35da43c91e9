//! Converts JSON into values.

use serde_json::Number;
use tidegate_json::{Document, Node, View};

use super::{Value, ValueMap};

/// Byte order mark.
const BOM: &[u8] = "\u{feff}".as_bytes();

/// Parses JSON text; depth is bounded by the parser (128), size by the caller. A byte order mark is ignored, as RFC 8259 §8.1
/// allows and many servers do: it must not hide a body from conditions.
///
/// # Errors
/// Fails with the parser's message, which names line and column.
pub fn parse_json(text: &[u8]) -> Result<Value, serde_json::Error> {
    parse_document(text).map(|document| document.root().into())
}

/// Like [`parse_json`], for callers that convert only a part.
///
/// # Errors
/// As [`parse_json`].
pub fn parse_document(text: &[u8]) -> Result<Document, serde_json::Error> {
    Document::parse(text.trim_prefix(BOM))
}

fn from_number(number: &Number) -> Value {
    match number.as_i64() {
        Some(value) => Value::Integer(value),
        None if number.is_u64() => Value::parse_number(&number.to_string()).into(),
        None => number.as_f64().map_or(Value::Null, Value::Float),
    }
}

impl From<Node<'_>> for Value {
    fn from(node: Node<'_>) -> Self {
        match node.view() {
            View::Null => Self::Null,
            View::Bool(value) => Self::Bool(value),
            View::Number(number) => node
                .long_integer()
                .and_then(Self::parse_number)
                .unwrap_or_else(|| from_number(&number)),
            View::String(text) => Self::from(text),
            View::Array => Self::list(node.children().map(Self::from)),
            View::Object => Self::from(
                node.children()
                    .map(|member| (member.name(), member))
                    .collect::<ValueMap>(),
            ),
        }
    }
}

impl From<&serde_json::Value> for Value {
    fn from(json: &serde_json::Value) -> Self {
        match json {
            serde_json::Value::Null => Self::Null,
            serde_json::Value::Bool(value) => Self::Bool(*value),
            serde_json::Value::Number(number) => from_number(number),
            serde_json::Value::String(text) => Self::from(text.as_str()),
            serde_json::Value::Array(values) => Self::list(values.iter().map(Self::from)),
            serde_json::Value::Object(entries) => Self::from(
                entries
                    .iter()
                    .map(|(key, value)| (key.as_str(), Self::from(value)))
                    .collect::<ValueMap>(),
            ),
        }
    }
}
