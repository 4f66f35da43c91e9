//! Adapts the schema of a plugin's configuration to its place in the schema of manifests.

use std::collections::HashSet;

use serde_json::Value;
use tidegate_model::{Edition, lenient::Lenient as _};
use tidegate_policies::Keywords;

/// Returns the schema for an edition, with references that start at `pointer`.
pub(super) fn embedded(mut schema: Value, pointer: &str, edition: Edition) -> Value {
    if edition == Edition::V2 {
        reject_unknown_fields(&mut schema);
    }
    rewrite(&mut schema, pointer, edition);
    if let Some(fields) = schema.as_object_mut() {
        fields.shift_remove("$schema");
    }
    schema
}

fn rewrite(schema: &mut Value, pointer: &str, edition: Edition) {
    let keywords = Keywords::of(schema);
    let default = match edition {
        Edition::V1 => keywords.safe_default.clone(),
        Edition::V2 => keywords.written_default().clone(),
    };
    match schema {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| rewrite(item, pointer, edition)),
        Value::Object(fields) => {
            if let Some(Value::String(reference)) = fields.get_mut("$ref") {
                *reference = reference.replacen('#', pointer, 1);
            }
            if !default.is_null() {
                fields.insert("default".to_owned(), default);
            }
            fields
                .values_mut()
                .for_each(|field| rewrite(field, pointer, edition));
        }
        _ => {}
    }
}

/// Closes the objects in which the reader looks for unknown fields. The variants of a union stay open.
fn reject_unknown_fields(root: &mut Value) {
    let (mut pending, mut seen) = (vec![String::new()], HashSet::new());
    while let Some(at) = pending.pop() {
        let Some(schema) = root.pointer_mut(&at).filter(|_| seen.insert(at.clone())) else {
            continue;
        };
        let keywords = Keywords::of(schema);
        let alternatives = keywords.any_of.iter().enumerate();
        let alternatives: Vec<_> = alternatives
            .filter(|(_, one)| *Keywords::of(one).types != "null")
            .collect();
        if let Some(target) = keywords.reference.strip_prefix('#') {
            pending.push(target.to_owned());
        } else if let [(only, _)] = alternatives.as_slice() {
            pending.push(format!("{at}/anyOf/{only}"));
        } else if keywords.properties.is_some() || *keywords.types == "object" {
            let fields = keywords.properties.into_iter().flatten();
            pending.extend(fields.map(|(name, _)| format!("{at}/properties/{name}")));
            let is_open = keywords.also_reads.iter().next().is_some();
            if let Some(object) = schema.as_object_mut() {
                object
                    .entry("additionalProperties")
                    .or_insert(Value::Bool(is_open));
            }
        } else {
            pending.push(format!("{at}/items"));
        }
    }
}
