//! The top level of the schema, which selects the fields by `apiVersion` and `kind`.

use serde_json::{Value, json};
use tidegate_model::{Edition, manifests::METADATA, schema::Field, test_suite};

use super::definitions::{Definitions, when};

/// Returns the JSON Schema of manifests of these kinds, each with its name and its field `spec`.
#[must_use]
pub fn json_schema(kinds: impl IntoIterator<Item = (&'static str, Field)>) -> Value {
    let [mut v1, mut v2] = Edition::ALL.map(Definitions::new);
    let [is_v1, is_v2] = Edition::ALL.map(|edition| json!({"const": edition.api_version()}));
    let (mut names, mut v1_cases, mut v2_cases) = (Vec::new(), Vec::new(), Vec::new());
    let kinds = Vec::from_iter(kinds);
    // Other schemas refer to the `spec` of a single kind, so it has to validate without `apiVersion`.
    let any_spec = match kinds.as_slice() {
        [(_, spec)] => {
            let editions = [&mut v1, &mut v2].map(|edition| edition.field(spec, spec.description));
            json!({"type": "object", "anyOf": editions, "description": spec.description})
        }
        _ => json!({"type": "object"}),
    };
    for (name, spec) in kinds {
        let properties = match name {
            test_suite::KIND => json!({"apiVersion": is_v2}),
            _ => json!({"spec": v1.field(&spec, spec.description)}),
        };
        v1_cases.push(json!({
            "if": {"properties": {"apiVersion": is_v1, "kind": {"const": name}}, "required": ["kind"]},
            "then": {"properties": properties},
        }));
        v2_cases.push(when(
            "kind",
            name,
            "spec",
            &v2.field(&spec, spec.description),
        ));
        names.push(name);
    }
    let metadata = v1.field(&METADATA, METADATA.description);
    let v2_metadata = v2.field(&METADATA, METADATA.description);
    let definitions: Value = v1.schemas.into_iter().chain(v2.schemas).collect();
    let versions = [Edition::V2, Edition::V1].map(Edition::api_version);
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Tidegate manifest",
        "type": "object",
        "properties": {
            "apiVersion": {"enum": versions, "description": "The format of the manifest. Write `tidegate/v2`."},
            "kind": {"enum": names, "description": "What the manifest describes."},
            "metadata": metadata,
            "spec": any_spec,
        },
        "required": ["apiVersion", "kind"],
        "additionalProperties": false,
        "allOf": v1_cases,
        "if": {"properties": {"apiVersion": is_v2}, "required": ["apiVersion"]},
        "then": {"properties": {"metadata": v2_metadata}, "allOf": v2_cases},
        "definitions": definitions,
    })
}
