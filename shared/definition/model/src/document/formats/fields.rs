//! Helpers for the fields of JSON objects.

use serde_json::{Map, Value, json};

use crate::read::{JsonCursor, ViolationCollector};

pub(super) type JsonObject = Map<String, Value>;

pub(super) fn json_text(value: &Value) -> String {
    format!("{value:#}\n")
}

/// Returns the API state label used by Gravitee's management API.
pub(super) fn state_label(started: bool) -> Value {
    json!(if started { "STARTED" } else { "STOPPED" })
}

/// Removes an object field from a manifest. A value of another type is reported.
pub(super) fn take_object(
    document: &mut JsonObject,
    name: &str,
    collector: &ViolationCollector,
) -> JsonObject {
    match document.shift_remove(name) {
        Some(Value::Object(fields)) => fields,
        None | Some(Value::Null) => JsonObject::new(),
        Some(other) => {
            JsonCursor::new(&other, name, collector).fail("an object");
            JsonObject::new()
        }
    }
}
