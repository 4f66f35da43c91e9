//! Reduces an OpenAPI document to what validation reads, so that a large one fits into a definition.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use crate::reference::pointer_of;

/// Fields that only document.
const ANNOTATIONS: &[&str] = &[
    "callbacks",
    "description",
    "example",
    "examples",
    "externalDocs",
    "links",
    "summary",
    "tags",
    "title",
    "xml",
];
/// Fields whose keys are names chosen by the author, which may be those of annotations.
const NAME_MAPS: &[&str] = &[
    "$defs",
    "content",
    "definitions",
    "dependencies",
    "dependentSchemas",
    "headers",
    "patternProperties",
    "properties",
    "responses",
];
/// Fields that hold data, not parts of the description.
const LITERALS: &[&str] = &["const", "default", "dependentRequired", "enum"];

/// Returns the paths and all that they refer to, without annotations and extensions.
pub(super) fn reduce(document: &Value) -> Value {
    let info = &document["info"];
    let mut references = Vec::new();
    let mut reduced = json!({
        "openapi": document["openapi"],
        "info": {"title": info["title"], "version": info["version"]},
        "paths": strip(&document["paths"], &mut references),
    });
    let mut seen = HashSet::new();
    while let Some(reference) = references.pop() {
        if seen.insert(reference)
            && let Some(pointer) = pointer_of(reference)
        {
            copy(document, &pointer, &mut reduced, &mut references);
        }
    }
    reduced
}

/// Copies the component that a pointer leads to or into. A dangling pointer is left to the checks of the definition.
fn copy<'d>(
    document: &'d Value,
    pointer: &str,
    reduced: &mut Value,
    references: &mut Vec<&'d str>,
) {
    let depth = if pointer.starts_with("/components/") {
        3
    } else {
        2
    };
    let (mut source, mut target) = (document, reduced);
    for segment in pointer.split('/').skip(1).take(depth) {
        let name = segment.replace("~1", "/").replace("~0", "~");
        if source.is_array() {
            break;
        }
        let Some(next) = source.get(&name) else {
            return;
        };
        if !target.is_object() {
            *target = Value::Object(Map::new());
        }
        (source, target) = (next, &mut target[name]);
    }
    if target.is_null() {
        *target = strip(source, references);
    }
}

/// Returns a part of the description without annotations, and adds its references to `references`.
fn strip<'d>(value: &'d Value, references: &mut Vec<&'d str>) -> Value {
    let fields = match value {
        Value::Array(items) => return items.iter().map(|item| strip(item, references)).collect(),
        Value::Object(fields) => fields,
        scalar => return scalar.clone(),
    };
    references.extend(value["$ref"].as_str());
    let mut stripped = Map::new();
    for (name, field) in fields {
        let field = match (name.as_str(), field) {
            (name, _) if name.starts_with("x-") || ANNOTATIONS.contains(&name) => continue,
            (name, _) if LITERALS.contains(&name) => field.clone(),
            (name, Value::Object(named)) if NAME_MAPS.contains(&name) => {
                let named = named.iter();
                named
                    .map(|(name, part)| (name.clone(), strip(part, references)))
                    .collect()
            }
            _ => strip(field, references),
        };
        stripped.insert(name.clone(), field);
    }
    Value::Object(stripped)
}
