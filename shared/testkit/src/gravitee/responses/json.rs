//! How Gravitee writes JSON.

use serde_json::Value;

/// Serialises a value without its null fields.
pub(crate) fn text(mut value: Value) -> String {
    remove_nulls(&mut value);
    value.to_string()
}

fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

/// Returns an object with the fields of both. Those of `more` take precedence.
pub(super) fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
    }
    object
}

/// Formats a time for version 2. Version 1 writes the milliseconds.
pub(super) fn date(time_ms: i64) -> String {
    jiff::Timestamp::from_millisecond(time_ms)
        .unwrap_or_default()
        .to_string()
}

/// Returns the gateway's spelling of a constant of the management API: `round-robin` for `ROUND_ROBIN`.
pub(super) fn label(constant: &str) -> String {
    constant.to_lowercase().replace('_', "-")
}
