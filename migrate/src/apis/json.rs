//! Edits documents whose unknown fields must be kept.

use serde_json::Value;

/// Returns a text field, which is empty if it is absent.
pub(super) fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object
        .get(field)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

/// Returns a list field, which is empty if it is absent.
pub(super) fn list<'a>(object: &'a Value, field: &str) -> &'a [Value] {
    object
        .get(field)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

pub(super) fn list_mut<'a>(object: &'a mut Value, field: &str) -> &'a mut [Value] {
    object
        .get_mut(field)
        .and_then(Value::as_array_mut)
        .map(Vec::as_mut_slice)
        .unwrap_or_default()
}

pub(super) fn set(object: &mut Value, field: &str, value: impl Into<Value>) {
    if let Value::Object(fields) = object {
        fields.insert(field.to_owned(), value.into());
    }
}

/// Sets a field that is absent or null.
pub(super) fn set_default(object: &mut Value, field: &str, value: Value) {
    if object.get(field).is_none_or(Value::is_null) {
        set(object, field, value);
    }
}

pub(super) fn remove(object: &mut Value, names: &[&str]) {
    if let Value::Object(fields) = object {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}

/// Keeps the selected entries of a list field. `is_kept` also gets each position.
pub(super) fn retain(
    object: &mut Value,
    field: &str,
    mut is_kept: impl FnMut(usize, &Value) -> bool,
) {
    if let Some(Value::Array(entries)) = object.get_mut(field) {
        let mut count = 0;
        entries.retain(|entry| {
            count += 1;
            is_kept(count - 1, entry)
        });
    }
}

/// Sorts a list field by a text field of its entries.
pub(super) fn sort(object: &mut Value, field: &str, by: &str) {
    list_mut(object, field).sort_by(|one, other| text(one, by).cmp(text(other, by)));
}

/// Copies the selected fields of one object to another.
pub(super) fn copy(from: &Value, to: &mut Value, is_selected: impl Fn(&str) -> bool) {
    for (name, value) in from.as_object().into_iter().flatten() {
        if is_selected(name) {
            set(to, name, value.clone());
        }
    }
}
