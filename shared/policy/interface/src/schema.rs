//! JSON Schemas of configurations, for validation and tooling.

use schemars::transform::{RecursiveTransform, Transform as _};
use schemars::{JsonSchema, Schema, schema_for};
use serde_json::{Map, Value};
use tidegate_model::{
    lenient::{Items, Lenient as _},
    lenient_structs,
};

/// How many references in a row are followed.
const REFERENCES_MAX: usize = 8;

lenient_structs! {
    /// The keywords of the schema of a configuration, or of one of its fields.
    #[derive(Clone, Copy, Debug)]
    pub struct Keywords<'a> {
        /// The name of a type, or a list of names.
        pub types: &'a Value = "type",
        /// Where the schema is defined.
        pub reference: &'a str = "$ref",
        /// The alternatives.
        pub any_of: Items<'a, &'a Value> = "anyOf",
        /// The schemas of an object's fields.
        pub properties: Option<&'a Map<String, Value>> = "properties",
        /// The schema of a list's items.
        pub items: &'a Value = "items",
        /// The value of a missing field.
        pub default: &'a Value = "default",
        /// What `tidegate/v2` writes for a missing field, if that differs.
        pub v2_default: &'a Value = "x-v2-default",
        /// What every format writes for a missing field.
        pub safe_default: &'a Value = "x-safe-default",
        /// The fields beside it that decide the same thing, as `name` or `name: value`. If one is set, no default is written.
        pub v2_unless: Items<'a, Option<&'a str>> = "x-v2-unless",
        /// The same for the safe default alone, so that `tidegate/v2` still writes a value. Without `x-v2-default`, these fields
        /// imply the safe default.
        pub safe_unless: Items<'a, Option<&'a str>> = "x-safe-unless",
        /// The value that behaves as a missing field does, if that is not `default`.
        pub v1_default: &'a Value = "x-v1-default",
        /// The feature level that introduced the plugin, the field or the value.
        pub since: Option<u64> = "x-since",
        /// The language of a text.
        pub media_type: &'a str = "contentMediaType",
        /// Whether the field can use `#secrets`.
        pub accepts_references: bool = "x-secret-references",
        /// Whether the field has no part in deciding who is served, so that changing it has no impact.
        pub is_access_neutral: bool = "x-access-neutral",
        /// Whether each entry of the list can only reject more requests.
        pub is_deny_list: bool = "x-deny-list",
        /// Whether an invalid value of this top-level field blocks only the deployment, because stored definitions can have one.
        pub tolerates_invalid: bool = "x-tolerates-invalid",
        /// The value with which a client can get the responses of other clients.
        pub sharing_value: Option<&'a str> = "x-shares-responses",
        /// Whether the order of the list's entries decides what a protective step allows.
        pub is_ordered: bool = "x-ordered",
        /// Gravitee's protective fields that the object ignores.
        pub not_enforced: Items<'a, Option<&'a str>> = "x-not-enforced",
        /// The fields that the object reads without declaring them, such as aliases. `*` stands for all.
        pub also_reads: Items<'a, &'a str> = "x-also-reads",
        /// The object's own equivalents of other products' settings, by their names.
        pub instead: &'a Value = "x-instead",
    }
}

impl<'a> Keywords<'a> {
    /// Returns the schema of a field.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&'a Value> {
        self.properties?.get(name)
    }

    /// Returns what `tidegate/v2` writes for a missing field, which can be a safe default; null if it writes nothing.
    #[must_use]
    pub fn written_default(&self) -> &'a Value {
        if self.v2_default.is_null() {
            self.safe_default
        } else {
            self.v2_default
        }
    }

    /// Returns whether a field has an effect although the schema does not declare it.
    #[must_use]
    pub fn reads_undeclared(&self, name: &str) -> bool {
        self.also_reads.iter().any(|own| own == name || own == "*")
    }

    /// Returns the part of `root` that the schema refers to.
    #[must_use]
    pub fn target(&self, root: &'a Value) -> Option<&'a Value> {
        root.pointer(self.reference.strip_prefix('#')?)
    }
}

pub(crate) fn is_null_type(schema: &Value) -> bool {
    *Keywords::of(schema).types == "null"
}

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
        let keywords = Keywords::of(schema);
        let mut alternatives = keywords.any_of.iter().filter(|one| !is_null_type(one));
        let only = match (alternatives.next(), alternatives.next()) {
            (Some(only), None) => Some(only),
            _ => None,
        };
        match keywords.target(root).or(only) {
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
