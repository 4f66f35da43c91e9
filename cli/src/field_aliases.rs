//! Output fields that have both a released and a standard name.

use serde_json::Value;

/// Released and standard names.
const ALIASES: &[(&str, &str)] = &[
    ("refusals", "rejections"),
    ("refusedBy", "rejectedBy"),
    ("lastRefusal", "lastRejection"),
    ("lastRefusalAt", "lastRejectionAt"),
    ("certificateEndsAt", "certificateExpiresAt"),
    ("unanswered", "queryError"),
    ("answers", "responses"),
];

/// Repeats the top-level fields of `object` under their standard names.
pub(crate) fn add(mut object: Value) -> Value {
    for &(released, standard) in ALIASES {
        if let Some(value) = object.get(released).cloned() {
            object[standard] = value;
        }
    }
    object
}

/// Removes the released name of each repeated field, at any depth, for human-readable output.
pub(crate) fn hide_released(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for &(released, standard) in ALIASES {
                if fields.get(released) == fields.get(standard) {
                    fields.retain(|name, _| name != released);
                }
            }
            fields.values_mut().for_each(hide_released);
        }
        Value::Array(items) => items.iter_mut().for_each(hide_released),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn adds_standard_names_of_present_fields() {
        assert_eq!(
            add(json!({"id": "a", "lastRefusal": null})),
            json!({"id": "a", "lastRefusal": null, "lastRejection": null})
        );
    }

    #[test]
    fn hides_only_repeated_fields() {
        let mut value = json!({"groups": [add(json!({"answers": 7}))], "answers": 1});
        hide_released(&mut value);
        assert_eq!(value, json!({"groups": [{"responses": 7}], "answers": 1}));
    }
}
