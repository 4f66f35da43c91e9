//! JSON Schemas of configurations, for validation and tooling.

use schemars::transform::{RecursiveTransform, Transform as _};
use schemars::{JsonSchema, Schema, schema_for};
use serde_json::Value;

/// How many references in a row are followed.
const REFERENCES_MAX: usize = 8;

/// Returns the JSON Schema of a configuration (draft 2020-12).
///
/// Configurations are deserialized leniently, with missing fields as null or empty, which tools
/// would mistake for defaults. A nullable field therefore has no default unless it declares one
/// with `extend("default" = …)`, and any other such field is required.
#[must_use]
pub fn schema_of<C: JsonSchema>() -> Value {
    let mut schema = schema_for!(C);
    RecursiveTransform(without_empty_defaults).transform(&mut schema);
    schema.to_value()
}

fn without_empty_defaults(schema: &mut Schema) {
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
    let mut required_names = Vec::new();
    for (name, field) in fields.into_iter().flatten() {
        let Some(field) = field.as_object_mut() else {
            continue;
        };
        let is_empty = match field.get("default") {
            Some(Value::Null) => true,
            Some(Value::String(text)) => text.is_empty(),
            Some(Value::Array(items)) => items.is_empty(),
            _ => false,
        };
        if !is_empty {
            continue;
        }
        field.remove("default");
        // A single type means that the field is not nullable.
        if field.get("type").is_some_and(Value::is_string) {
            required_names.push(Value::from(name.as_str()));
        }
    }
    if required_names.is_empty() {
        return;
    }
    let required = schema.ensure_object().entry("required");
    if let Value::Array(required) = required.or_insert_with(|| Value::Array(Vec::new())) {
        required.extend(required_names);
    }
}

/// Follows references into the definitions of `root`, and unwraps optional types.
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
    fn lists_only_real_defaults_and_requires_the_rest() {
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
