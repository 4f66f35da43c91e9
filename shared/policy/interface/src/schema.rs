//! Configurations as JSON Schema: what checks them, and what tools are told of them.

use schemars::transform::{RecursiveTransform, Transform as _};
use schemars::{JsonSchema, Schema, schema_for};
use serde_json::Value;

/// How many references in a row are followed.
const REFERENCES_MAX: usize = 8;

/// JSON Schema of a configuration (draft 2020-12).
///
/// Configurations are read leniently: what is missing is null or empty at first. To tools that would look like defaults. A
/// member that may be null has none unless it says one with `extend("default" = …)`; any other has to be given.
#[must_use]
pub fn schema_of<C: JsonSchema>() -> Value {
    let mut schema = schema_for!(C);
    RecursiveTransform(without_empty_defaults).transform(&mut schema);
    schema.to_value()
}

fn without_empty_defaults(schema: &mut Schema) {
    let members = schema.get_mut("properties").and_then(Value::as_object_mut);
    let mut needed = Vec::new();
    for (name, member) in members.into_iter().flatten() {
        let Some(member) = member.as_object_mut() else {
            continue;
        };
        let is_empty = match member.get("default") {
            Some(Value::Null) => true,
            Some(Value::String(text)) => text.is_empty(),
            Some(Value::Array(items)) => items.is_empty(),
            _ => false,
        };
        if !is_empty {
            continue;
        }
        member.remove("default");
        // A type of its own leaves no room for null.
        if member.get("type").is_some_and(Value::is_string) {
            needed.push(Value::from(name.as_str()));
        }
    }
    if needed.is_empty() {
        return;
    }
    let required = schema.ensure_object().entry("required");
    if let Value::Array(required) = required.or_insert_with(|| Value::Array(Vec::new())) {
        required.extend(needed);
    }
}

/// Follows references into the definitions of `root`, and what is optional to what it is if it is there.
#[must_use]
pub fn resolved<'s>(root: &'s Value, schema: &'s Value) -> &'s Value {
    let mut schema = schema;
    for _ in 0..REFERENCES_MAX {
        let reference = schema["$ref"].as_str();
        let target = reference.and_then(|reference| root.pointer(reference.strip_prefix('#')?));
        let alternatives = schema["anyOf"].as_array().into_iter().flatten();
        let mut alternatives = alternatives.filter(|one| one["type"] != "null");
        let only = match (alternatives.next(), alternatives.next()) {
            (Some(only), None) => Some(only),
            _ => None,
        };
        match target.or(only) {
            Some(next) => schema = next,
            None => break,
        }
    }
    schema
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Default, Deserialize, JsonSchema)]
    #[serde(default)]
    #[allow(dead_code, reason = "only its schema is looked at")]
    struct Config {
        url: String,
        method: Option<String>,
        #[schemars(extend("default" = 3))]
        retries: Option<u64>,
        is_strict: bool,
        inner: Option<Inner>,
    }

    #[derive(Default, Deserialize, JsonSchema)]
    #[serde(default)]
    #[allow(dead_code, reason = "only its schema is looked at")]
    struct Inner {
        name: String,
    }

    #[test]
    fn only_real_defaults_are_told_and_what_has_none_must_be_given() {
        let schema = schema_of::<Config>();
        let defaults: Vec<_> = ["url", "method", "retries", "is_strict"]
            .map(|name| schema["properties"][name].get("default").cloned())
            .into();
        assert_eq!(defaults, [None, None, Some(3.into()), Some(false.into())]);
        assert_eq!(schema["required"], serde_json::json!(["url"]));
        let inner = resolved(&schema, &schema["properties"]["inner"]);
        assert_eq!(inner["required"], serde_json::json!(["name"]));
    }
}
