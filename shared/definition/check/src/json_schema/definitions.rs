//! The schemas of the objects and plugins of one edition.

use serde_json::{Map, Value, json};
use tidegate_model::{
    Edition,
    field_docs::documented_fields,
    schema::{Field, Object, Shape},
    short_forms::{
        KAFKA_TYPE, KEYLESS_TYPE, accepts_type_alone, accepts_urls_alone, is_inferred, stays_open,
    },
};
use tidegate_policies::plugin_schemas;

use super::{inferred_types, plugin, spelling::any_spelling};

pub(super) struct Definitions {
    edition: Edition,
    /// What the returned schemas refer to, by names that no other edition has.
    pub(super) schemas: Map<String, Value>,
}

impl Definitions {
    pub(super) fn new(edition: Edition) -> Self {
        Self {
            edition,
            schemas: Map::new(),
        }
    }

    pub(super) fn field(&mut self, field: &Field, description: &str) -> Value {
        let mut schema = self.shape(field.shape);
        // Draft 7 ignores what stands beside a reference.
        if schema.get("$ref").is_some() {
            schema = json!({"type": "object", "allOf": [schema]});
        }
        schema["description"] = description.into();
        if field.never_applies() {
            schema["doNotSuggest"] = true.into();
        }
        if let Some(keyword) = field.secrecy.keyword() {
            schema[keyword] = true.into();
        }
        let default = match field.v2_default.to_json() {
            own if (self.is_v2() || field.has_safe_default) && !own.is_null() => own,
            _ => field.default.to_json(),
        };
        // Gravitee's exports write the type of an absent store as empty text.
        if default == "NONE"
            && let Some(Value::String(pattern)) = schema.pointer_mut("/anyOf/1/pattern")
        {
            pattern.push_str("|^$");
        }
        if !default.is_null() {
            schema["default"] = default;
        }
        schema
    }

    fn is_v2(&self) -> bool {
        self.edition == Edition::V2
    }

    fn name_of(&self, object: &Object) -> String {
        match self.edition {
            Edition::V1 => object.name.to_owned(),
            Edition::V2 => format!("v2.{}", object.name),
        }
    }

    fn shape(&mut self, shape: Shape) -> Value {
        match shape {
            Shape::Any => json!({}),
            Shape::Text => json!({"type": "string"}),
            Shape::Scalar => json!({"type": ["string", "number"]}),
            Shape::Flag => json!({"type": "boolean"}),
            Shape::Integer(min, max) => json!({"type": "integer", "minimum": min, "maximum": max}),
            Shape::Choice(_) | Shape::Words(_) => choice(&shape.choices()),
            Shape::Object(object) | Shape::Open(object) => {
                let name = self.name_of(object);
                let reference = json!({"$ref": format!("#/definitions/{name}")});
                if !self.schemas.contains_key(&name) {
                    let is_open = matches!(shape, Shape::Open(_))
                        && (!self.is_v2() || stays_open(object.name));
                    let schema = self.object(object, is_open);
                    self.schemas.insert(name, schema);
                }
                match object.fields.iter().find(|field| field.name == "type") {
                    Some(field) if self.is_v2() && accepts_type_alone(object.name) => {
                        let alone =
                            v2_type(object, field).unwrap_or_else(|| self.shape(field.shape));
                        json!({"anyOf": [alone, reference]})
                    }
                    _ if accepts_urls_alone(object.name) => {
                        json!({"anyOf": [{"type": ["string", "array"], "items": {"type": "string"}}, reference]})
                    }
                    _ => reference,
                }
            }
            Shape::List(item) => json!({"type": "array", "items": self.shape(*item)}),
            Shape::Map(item) => {
                json!({"type": "object", "additionalProperties": self.shape(*item)})
            }
            Shape::ByType(_) | Shape::Plugin(_) => json!({"type": "object"}),
        }
    }

    fn object(&mut self, object: &'static Object, is_open: bool) -> Value {
        let mut required: Vec<_> = object
            .fields
            .iter()
            .filter(|field| field.is_required)
            .map(|field| field.name)
            .collect();
        let (fields, inferred_cases) = if self.is_v2() {
            required.retain(|name| !is_inferred(object.name, name));
            let cases = inferred_types::cases(object, &mut |shape| self.shape(shape));
            (documented_fields(Shape::Object(object)), cases)
        } else {
            let documented = |field: &Field| (*field, field.documentation());
            (object.fields.iter().map(documented).collect(), None)
        };
        let mut properties = Map::new();
        for (field, description) in fields {
            let mut schema = self.field(&field, &description);
            if let Some(types) = v2_type(object, &field).filter(|_| self.is_v2()) {
                schema = types;
                schema["description"] = description.into();
            }
            let has_tag_match = || object.fields.iter().any(|other| other.name == "tagMatch");
            if self.is_v2() && field.name == "tags" && has_tag_match() {
                schema = sharding_tags(&schema);
            }
            properties.insert(field.name.to_owned(), schema);
        }
        let cases = inferred_cases.unwrap_or_else(|| self.cases(object, &mut properties));
        properties.extend(
            object
                .tolerated
                .iter()
                .map(|name| ((*name).to_owned(), json!({"doNotSuggest": true}))),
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

    /// Returns the schemas that depend on an object's type or plugin, and lists the plugins in the field that selects them.
    fn cases(&mut self, object: &Object, properties: &mut Map<String, Value>) -> Vec<Value> {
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
                        let key = format!("{}.{name}", self.name_of(object));
                        let pointer = format!("#/definitions/{key}");
                        let schema = plugin::embedded(schema, &pointer, self.edition);
                        self.schemas.insert(key, schema);
                        let reference = json!({"$ref": pointer});
                        cases.push(when(registry.selector(), name, field.name, &reference));
                    }
                }
                _ => {}
            }
        }
        cases
    }
}

/// Returns the schema of a `list` of tags that can also stand under `all` or `any`.
fn sharding_tags(list: &Value) -> Value {
    let object = [
        ("type", json!(["array", "object"])),
        ("properties", json!({"all": list, "any": list})),
        ("additionalProperties", false.into()),
    ];
    let mut schema = list.as_object().cloned().unwrap_or_default();
    schema.extend(object.map(|(keyword, value)| (keyword.to_owned(), value)));
    schema.into()
}

/// Returns the schema of a `type` that has one more name in `tidegate/v2`.
fn v2_type(object: &Object, field: &Field) -> Option<Value> {
    let added = match (object.name, field.name) {
        ("api", "type") => KAFKA_TYPE,
        ("plan_security", "type") => KEYLESS_TYPE,
        _ => return None,
    };
    Some(choice(&[field.shape.choices(), vec![added]].concat()))
}

fn choice(names: &[&str]) -> Value {
    json!({"type": "string", "anyOf": [{"enum": names}, {"pattern": any_spelling(names)}]})
}

/// Gives `field` a schema while `selector` has this value.
pub(super) fn when(selector: &str, value: &str, field: &str, schema: &Value) -> Value {
    json!({"if": {"properties": {selector: {"const": value}}, "required": [selector]}, "then": {"properties": {field: schema}}})
}
