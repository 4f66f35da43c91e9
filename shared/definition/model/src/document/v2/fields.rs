//! Helpers for the fields of JSON objects.

use serde_json::{Map, Value};

pub(super) type Members = Map<String, Value>;

/// Takes the member that goes by one of `names`, the first that is not null; none of them stays.
pub(super) fn take(from: &mut Members, names: &[&str]) -> Option<Value> {
    let mut found = None;
    for name in names {
        let value = from.shift_remove(*name).filter(|value| !value.is_null());
        found = found.or(value);
    }
    found
}

/// Takes a flag; anything but true is false.
pub(super) fn take_flag(from: &mut Members, names: &[&str]) -> bool {
    take(from, names) == Some(Value::Bool(true))
}

/// Moves a member under another name, if it is there.
pub(super) fn carry(from: &mut Members, names: &[&str], to: &mut Members, name: &str) {
    if let Some(value) = take(from, names) {
        to.insert(name.to_owned(), value);
    }
}

/// An expression as v4 wants it: the old format also took it without braces.
pub(super) fn in_braces(text: &str) -> String {
    if text.contains('{') {
        text.to_owned()
    } else {
        format!("{{{text}}}")
    }
}

/// True for what says nothing: null, false, and empty texts, lists and objects.
pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(members) => members.is_empty(),
        Value::Bool(true) | Value::Number(_) => false,
    }
}
