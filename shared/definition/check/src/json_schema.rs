//! Writes the schema of manifests as JSON Schema, with the configuration of every plugin.
//!
//! The schema is for editors, so it is stricter than the readers: it rejects unknown fields, and numbers in quotes.

use serde_json::{Map, Value, json};
use tidegate_model::{
    Kind,
    manifests::{API_VERSION, METADATA},
    schema::{Field, Object, Shape},
};
use tidegate_policies::plugin_schemas;

/// Returns the JSON Schema of manifests of these kinds, each with its field `spec`.
#[must_use]
pub fn json_schema(kinds: &[(Kind, Field)]) -> Value {
    let mut definitions = Definitions::default();
    let names = Vec::from_iter(kinds.iter().map(|(kind, _)| kind.manifest_kind()));
    let mut schema = json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Tidegate manifest",
        "type": "object",
        "properties": {
            "apiVersion": {"const": API_VERSION},
            "kind": {"enum": names, "description": "What the manifest describes."},
            "metadata": definitions.field(&METADATA),
            "spec": {"type": "object"},
        },
        "required": ["apiVersion", "kind"],
        "additionalProperties": false,
    });
    match kinds {
        [(_, spec)] => schema["properties"]["spec"] = definitions.field(spec),
        _ => {
            schema["allOf"] = kinds
                .iter()
                .map(|(kind, spec)| {
                    when(
                        "kind",
                        kind.manifest_kind(),
                        "spec",
                        &definitions.field(spec),
                    )
                })
                .collect()
        }
    }
    schema["definitions"] = definitions.0.into();
    schema
}

#[derive(Default)]
struct Definitions(Map<String, Value>);

impl Definitions {
    fn field(&mut self, field: &Field) -> Value {
        let mut schema = self.shape(field.shape);
        // Draft 7 ignores what stands beside a reference.
        if schema.get("$ref").is_some() {
            schema = json!({"type": "object", "allOf": [schema]});
        }
        schema["description"] = field.documentation().into();
        if field.never_applies() {
            schema["doNotSuggest"] = true.into();
        }
        if let Some(keyword) = field.secrecy.keyword() {
            schema[keyword] = true.into();
        }
        let default = field.default.to_json();
        if !default.is_null() {
            schema["default"] = default;
        }
        schema
    }

    fn shape(&mut self, shape: Shape) -> Value {
        match shape {
            Shape::Any => json!({}),
            Shape::Text => json!({"type": "string"}),
            Shape::Scalar => json!({"type": ["string", "number"]}),
            Shape::Flag => json!({"type": "boolean"}),
            Shape::Integer(min, max) => json!({"type": "integer", "minimum": min, "maximum": max}),
            Shape::Choice(_) | Shape::Words(_) => {
                json!({"type": "string", "anyOf": [{"enum": shape.choices()}, {"pattern": any_spelling(&shape.choices())}]})
            }
            Shape::Object(object) | Shape::Open(object) => {
                if !self.0.contains_key(object.name) {
                    let schema = self.object(object, matches!(shape, Shape::Open(_)));
                    self.0.insert(object.name.to_owned(), schema);
                }
                json!({"$ref": format!("#/definitions/{}", object.name)})
            }
            Shape::List(item) => json!({"type": "array", "items": self.shape(*item)}),
            Shape::Map(item) => {
                json!({"type": "object", "additionalProperties": self.shape(*item)})
            }
            Shape::ByType(_) | Shape::Plugin(_) => json!({"type": "object"}),
        }
    }

    fn object(&mut self, object: &Object, is_open: bool) -> Value {
        let mut properties = Map::from_iter(
            object
                .fields
                .iter()
                .map(|field| (field.name.to_owned(), self.field(field))),
        );
        let mut cases = Vec::new();
        for field in object.fields {
            match field.shape {
                Shape::ByType(shapes) => cases.extend(
                    shapes
                        .iter()
                        .map(|(name, shape)| when("type", name, field.name, &self.shape(*shape))),
                ),
                Shape::Plugin(registry) => {
                    let plugins = plugin_schemas(registry);
                    if let Some(selector) = properties
                        .get_mut(registry.selector())
                        .filter(|selector| selector.get("anyOf").is_none())
                    {
                        selector["enum"] = plugins.iter().map(|(name, _)| *name).collect();
                    }
                    for (name, schema) in plugins {
                        cases.push(when(
                            registry.selector(),
                            name,
                            field.name,
                            &self.plugin(&format!("{}.{name}", object.name), schema),
                        ));
                    }
                }
                _ => {}
            }
        }
        properties.extend(
            object
                .tolerated
                .iter()
                .map(|name| ((*name).to_owned(), json!({"doNotSuggest": true}))),
        );
        let required = Vec::from_iter(
            object
                .fields
                .iter()
                .filter(|field| field.is_required)
                .map(|field| field.name),
        );
        let mut schema = json!({
            "type": "object",
            "properties": properties,
            "required": required,
            "patternProperties": {"^x-tidegate-": {}},
            "additionalProperties": is_open,
        });
        if !cases.is_empty() {
            schema["allOf"] = cases.into();
        }
        schema
    }

    /// Adds the schema of a plugin, and returns the reference to it.
    fn plugin(&mut self, name: &str, mut schema: Value) -> Value {
        let pointer = format!("#/definitions/{name}");
        rebase(&mut schema, &pointer);
        if let Some(fields) = schema.as_object_mut() {
            fields.shift_remove("$schema");
        }
        self.0.insert(name.to_owned(), schema);
        json!({"$ref": pointer})
    }
}

/// Gives `field` a schema while `selector` has this value.
fn when(selector: &str, value: &str, field: &str, schema: &Value) -> Value {
    json!({"if": {"properties": {selector: {"const": value}}, "required": [selector]}, "then": {"properties": {field: schema}}})
}

/// Returns a pattern for these names in any letter case, and with `_` for `-`.
fn any_spelling(names: &[&str]) -> String {
    let spellings = |character: char| match character {
        '-' | '_' => "[-_]".to_owned(),
        _ => format!(
            "[{}{}]",
            character.to_ascii_lowercase(),
            character.to_ascii_uppercase()
        ),
    };
    format!(
        "^({})$",
        Vec::from_iter(
            names
                .iter()
                .map(|name| name.chars().map(spellings).collect::<String>())
        )
        .join("|")
    )
}

/// Makes the references of a schema start at `pointer`.
fn rebase(schema: &mut Value, pointer: &str) {
    match schema {
        Value::Array(items) => items.iter_mut().for_each(|item| rebase(item, pointer)),
        Value::Object(fields) => {
            if let Some(Value::String(reference)) = fields.get_mut("$ref") {
                *reference = reference.replacen('#', pointer, 1);
            }
            fields.values_mut().for_each(|field| rebase(field, pointer));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use tidegate_model::manifests::SPECS;

    use super::*;

    #[test]
    fn checks_fields_and_the_configurations_of_plugins() {
        let validator = jsonschema::validator_for(&json_schema(SPECS)).unwrap();
        let errors = |spec: Value| {
            let manifest = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
            Vec::from_iter(
                validator
                    .iter_errors(&manifest)
                    .map(|error| error.instance_path().to_string()),
            )
        };
        let api = |limit: Value, timeout: &str| {
            json!({
                "type": "PROXY", "x-tidegate-own": 1, "createdAt": 1,
                "endpointGroups": [{"name": "g", "type": "http-proxy", "sharedConfiguration": {"http": {timeout: 5}}}],
                "flows": [{"request": [{"policy": "rate-limit", "configuration": {"rate": {"limit": limit}}}]}],
            })
        };
        assert_eq!(errors(api(json!(5), "readTimeout")), [""; 0]);
        assert_eq!(
            errors(api(json!(5), "readTimout")),
            ["/spec/endpointGroups/0/sharedConfiguration/http"]
        );
        assert!(
            errors(api(json!([]), "readTimeout"))[0]
                .starts_with("/spec/flows/0/request/0/configuration/rate")
        );
        assert_eq!(errors(json!({"type": "proxies"})), ["/spec/type"]);
    }
}
