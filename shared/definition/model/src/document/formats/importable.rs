//! Adds to an export envelope what Gravitee's import requires, and takes it out again when Tidegate reads the file.
//!
//! None of it changes what the API does. Without the record of the changes, applying an export would update its API.

use serde_json::{Map, Value, json};

use super::fields::JsonObject;
use crate::{document::translations, timestamp::to_manifest_text};

/// The field of the envelope that has `[before, after]` for the JSON pointer of each change. Gravitee ignores it.
const CHANGES: &str = "x-tidegate-for-gravitee";

/// The options that Gravitee's schema of `http` requires although it has these defaults for them.
fn http_defaults() -> Value {
    json!({"version": "HTTP_1_1", "connectTimeout": 3000, "readTimeout": 10_000, "idleTimeout": 60_000, "maxConcurrentConnections": 20})
}

struct Editor<'a> {
    envelope: &'a mut Value,
    changes: Map<String, Value>,
}

impl Editor<'_> {
    /// Returns the pointers of the entries of a list.
    fn entries(&self, list: &str) -> Vec<String> {
        let entries = self.envelope.pointer(list).and_then(Value::as_array);
        let count = entries.map_or(0, Vec::len);
        (0..count).map(|index| format!("{list}/{index}")).collect()
    }

    /// Sets a field of an object, if that exists and `change` returns another value.
    fn edit(&mut self, object: &str, field: &str, change: impl Fn(&Value) -> Option<Value>) {
        let Some(Value::Object(fields)) = self.envelope.pointer_mut(object) else {
            return;
        };
        let before = fields.get(field).cloned().unwrap_or_default();
        if let Some(after) = change(&before).filter(|after| *after != before) {
            fields.insert(field.to_owned(), after.clone());
            let pointer = format!("{object}/{field}");
            self.changes.insert(pointer, json!([before, after]));
        }
    }

    fn add_defaults(&mut self, object: &str, defaults: &Value) {
        for (field, default) in defaults.as_object().into_iter().flatten() {
            self.edit(object, field, |value| {
                value.is_null().then(|| default.clone())
            });
        }
    }

    fn upper_case(&mut self, object: &str, field: &str) {
        self.edit(object, field, |value| {
            Some(value.as_str()?.to_uppercase().into())
        });
    }

    fn complete_connection(&mut self, configuration: &str) {
        self.add_defaults(&format!("{configuration}/http"), &http_defaults());
        let store = format!("{configuration}/ssl/trustStore");
        let kind = self.envelope.pointer(&format!("{store}/type"));
        if kind.is_some_and(|kind| kind == "PEM") {
            self.add_defaults(&store, &json!({"password": ""}));
        }
    }
}

pub(super) fn complete(envelope: &mut Value) {
    if let Some(Value::Array(pages)) = envelope.get_mut("pages") {
        translations::nest(pages);
    }
    let changes = Map::new();
    let mut editor = Editor { envelope, changes };
    editor.upper_case("/api", "visibility");
    editor.upper_case("/api", "lifecycleState");
    for plan in editor.entries("/plans") {
        let defaults = json!({"definitionVersion": "V4", "validation": "MANUAL", "flows": []});
        editor.upper_case(&plan, "validation");
        editor.add_defaults(&plan, &defaults);
        // A v2 plan has milliseconds, which Gravitee would take for seconds.
        for field in ["createdAt", "updatedAt", "publishedAt", "closedAt"] {
            editor.edit(&plan, field, |time| {
                to_manifest_text(time.as_u64()?).map(Value::from)
            });
        }
    }
    for group in editor.entries("/api/endpointGroups") {
        let kind = editor.envelope.pointer(&format!("{group}/type"));
        if kind.is_some_and(|kind| kind == "http-proxy") {
            editor.add_defaults(&group, &json!({"sharedConfiguration": {}}));
            editor.complete_connection(&format!("{group}/sharedConfiguration"));
            for endpoint in editor.entries(&format!("{group}/endpoints")) {
                editor.complete_connection(&format!("{endpoint}/sharedConfigurationOverride"));
            }
        }
    }
    if !editor.changes.is_empty() {
        editor.envelope[CHANGES] = editor.changes.into();
    }
}

/// Undoes the changes of [`complete`], except where the file has been edited since.
pub(super) fn restore(mut envelope: JsonObject) -> JsonObject {
    let Some(Value::Object(changes)) = envelope.shift_remove(CHANGES) else {
        return envelope;
    };
    let mut envelope = Value::Object(envelope);
    for (pointer, change) in &changes {
        if let Some((object, field)) = pointer.rsplit_once('/')
            && let Some([before, after]) = change.as_array().map(Vec::as_slice)
            && let Some(Value::Object(fields)) = envelope.pointer_mut(object)
            && fields.get(field) == Some(after)
        {
            if before.is_null() {
                fields.shift_remove(field);
            } else {
                fields.insert(field.to_owned(), before.clone());
            }
        }
    }
    match envelope {
        Value::Object(fields) => fields,
        _ => JsonObject::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn envelope() -> Value {
        let group =
            json!({"type": "http-proxy", "sharedConfiguration": {"http": {"readTimeout": 5}}});
        json!({"api": {"visibility": "private", "endpointGroups": [group]}, "plans": [{"validation": "manual", "createdAt": 1000}]})
    }

    fn restored(envelope: &Value) -> Value {
        restore(envelope.as_object().unwrap().clone()).into()
    }

    #[test]
    fn an_export_has_what_gravitee_requires_and_reads_back_as_it_was() {
        let mut file = envelope();
        complete(&mut file);
        assert_eq!(file["api"]["visibility"], "PRIVATE");
        let plan = json!({"validation": "MANUAL", "createdAt": "1970-01-01T00:00:01Z", "definitionVersion": "V4", "flows": []});
        assert_eq!(file["plans"][0], plan);
        let http = &file["api"]["endpointGroups"][0]["sharedConfiguration"]["http"];
        assert_eq!(
            (&http["readTimeout"], &http["version"]),
            (&json!(5), &json!("HTTP_1_1"))
        );
        assert_eq!(restored(&file), envelope());
    }

    #[test]
    fn an_edit_of_the_file_holds() {
        let mut file = envelope();
        complete(&mut file);
        file["api"]["visibility"] = "PUBLIC".into();
        assert_eq!(restored(&file)["api"]["visibility"], "PUBLIC");
    }

    #[test]
    fn translations_are_nested_and_listed_again() {
        let pages = vec![
            json!({"id": "a"}),
            json!({"id": "b", "type": "TRANSLATION", "parentId": "a"}),
        ];
        let mut changed = pages.clone();
        translations::nest(&mut changed);
        assert_eq!(changed, [json!({"id": "a", "translations": [pages[1]]})]);
        translations::flatten(&mut changed);
        assert_eq!(changed, pages);
    }
}
