//! Proposes the fields that a manifest may not need.

use serde_json::Value;
use tidegate_model::{
    Kind,
    api::ApiKind,
    deployed_part::is_management_field,
    schema::{Field, Shape, is_blank, is_default},
};

use super::edit::{Edit, join, select};
use crate::edition::defaults::marked_fields;

/// What the reader can infer. Endpoints come before groups, so that a broker is named once, on its group.
pub(super) const INFERRED: [&str; 8] = [
    "apiVersion",
    "listeners.*.type",
    "endpointGroups.*.endpoints.*.type",
    "endpointGroups.*.type",
    "endpointGroups.*.endpoints.*.name",
    "endpointGroups.*.name",
    "flows.*.selectors.*.type",
    "plans.*.flows.*.selectors.*.type",
];

pub(super) fn inferred(spec: &Value, pattern: &str) -> Vec<Edit> {
    omit_if(spec, pattern, |_| true)
}

/// Proposes the type `proxy`, and an only entrypoint without settings. Other types tell a person what the API is.
pub(super) fn plain_types(spec: &Value) -> Vec<Edit> {
    let mut edits = omit_if(spec, "type", |kind| *kind == ApiKind::Proxy.as_str());
    edits.extend(omit_if(spec, "listeners.*.entrypoints", |list| {
        matches!(list.as_array().map(Vec::as_slice), Some([Value::Object(only)]) if only.len() == 1)
    }));
    edits
}

fn omit_if(spec: &Value, pattern: &str, test: fn(&Value) -> bool) -> Vec<Edit> {
    let found = select(spec, pattern)
        .into_iter()
        .filter(|(_, value)| test(value));
    found.map(|(path, _)| Edit::Omit(path)).collect()
}

/// Proposes the values that `tidegate/v2` writes by itself.
pub(super) fn edition_defaults(kind: Kind, spec: &Value, has_id: bool) -> Vec<Edit> {
    let marked = marked_fields(kind, spec).into_iter();
    marked
        // An export must spell these out, and finding each by halving would use up the reads.
        .filter(|field| field.value == field.v2 && !(has_id && field.is_new_in_v2()))
        .map(|field| Edit::Omit(field.path))
        .collect()
}

/// Proposes the empty values and the defaults of both editions, of which Gravitee's exports are full.
pub(super) fn common_defaults(spec: &Value, shape: Shape) -> Vec<Edit> {
    let mut found = Vec::new();
    walk(spec, shape, &[], &mut found);
    // Explicit old defaults are needed, and would otherwise use up the reads.
    let mut marked: Vec<_> = marked_fields(Kind::Api, spec)
        .into_iter()
        .map(|one| one.path)
        .collect();
    marked.sort();
    found.retain(|edit| matches!(edit, Edit::Omit(path) if marked.binary_search(path).is_err()));
    found
}

fn walk(value: &Value, shape: Shape, path: &[String], found: &mut Vec<Edit>) {
    match (shape, value) {
        (Shape::List(item), Value::Array(items)) => {
            for (index, inner) in items.iter().enumerate() {
                walk(inner, *item, &join(path, &index.to_string()), found);
            }
        }
        (Shape::Object(object), Value::Object(fields)) => {
            for field in object.fields {
                let Some(inner) = fields
                    .get(field.name)
                    .filter(|inner| !stays(field, inner, path))
                else {
                    continue;
                };
                let path = join(path, field.name);
                let default = field.default.to_json();
                if is_blank(inner) || (!default.is_null() && is_default(inner, &default)) {
                    found.push(Edit::Omit(path))
                } else {
                    walk(inner, field.shape, &path, found)
                }
            }
        }
        _ => {}
    }
}

/// Returns whether a field says something even with its default, in a way that the typed API does not show.
fn stays(field: &Field, value: &Value, parent: &[String]) -> bool {
    match field.name {
        // Without `enabled: false`, the rest of the object would be rejected as having no effect.
        "enabled" => *value != Value::Bool(true),
        "path" | "channel" | "value" => true,
        // To `apply`, an empty list of members, pages or plans can differ from none.
        name => {
            field.is_required
                || (parent.is_empty() && (name == "plans" || is_management_field(name)))
        }
    }
}
