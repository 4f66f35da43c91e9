//! Reads properties and elements of values.

use super::evaluate::{null_error, wrong_type};
use crate::error::EvalErrorKind;
use crate::methods::{ValueResult, char_at, getter, item};
use crate::scope::Key;
use crate::value::Value;

/// Reads a property: a map entry, or the result of a getter on any other value.
pub(super) fn property(target: &Value, key: &Key) -> ValueResult {
    let name = key.as_str();
    let own = match target {
        Value::Null => return Err(null_error(format!("property '{name}'"))),
        Value::Map(map) => return Ok(map.get(name).cloned().into()),
        Value::List(items) => match name.parse() {
            Ok(index) => return item(items, index),
            Err(_) => (name == "length").then(|| items.len().into()),
        },
        Value::Object(object) => object.property(name),
        Value::Text(_) | Value::Bool(_) | Value::Integer(_) | Value::Float(_) => None,
    };
    let found = own.or_else(|| getter(target, name));
    found.ok_or_else(|| EvalErrorKind::NoProperty {
        name: name.to_owned(),
        target: target.type_name().to_owned(),
    })
}

/// Reads an element by position or key.
pub(super) fn element(target: &Value, index: &Value) -> ValueResult {
    match (target, index) {
        (Value::Null, _) => Err(null_error("an element".to_owned())),
        (Value::List(items), Value::Integer(index)) => item(items, *index),
        (Value::Text(text), Value::Integer(index)) if text.is_sole_element() => {
            item(&[Value::Text(text.plain())], *index)
        }
        (Value::Text(text), Value::Integer(index)) => char_at(text, *index),
        (Value::Object(object), Value::Integer(index)) if let Some(bytes) = object.as_bytes() => {
            byte_at(bytes, *index)
        }
        (Value::Map(_), Value::Null) => Ok(Value::Null),
        (_, index) => match index.to_text() {
            Some(name) => property(target, &Key::new(name)),
            None => Err(wrong_type("an index", index)),
        },
    }
}

fn byte_at(bytes: &[u8], index: i64) -> ValueResult {
    let byte = usize::try_from(index).ok().and_then(|at| bytes.get(at));
    let length = bytes.len();
    let byte = byte.ok_or(EvalErrorKind::OutOfRange { index, length })?;
    // Java bytes are signed.
    Ok(i64::from(byte.cast_signed()).into())
}
