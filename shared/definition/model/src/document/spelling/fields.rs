//! Helpers for the fields of JSON objects.

use serde_json::{Map, Value, json};

use crate::read::{At, Findings};

pub(super) type Members = Map<String, Value>;

pub(super) fn json_text(value: &Value) -> String {
    format!("{value:#}\n")
}

/// The state of an API as management writes it.
pub(super) fn state_label(started: bool) -> Value {
    json!(if started { "STARTED" } else { "STOPPED" })
}

/// Takes an object out of a manifest; another kind of value is reported.
pub(super) fn take_object(document: &mut Members, name: &str, findings: &Findings) -> Members {
    match document.shift_remove(name) {
        Some(Value::Object(members)) => members,
        None | Some(Value::Null) => Members::new(),
        Some(other) => {
            At::new(&other, name, findings).fail("an object");
            Members::new()
        }
    }
}
