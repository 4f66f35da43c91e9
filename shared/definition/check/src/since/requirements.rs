//! Finds the places of a document that use something with a `since`.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Kind, field_path,
    lenient::Lenient as _,
    manifests,
    outline::Part,
    schema::{Field, Shape, is_default, is_one_of},
};
use tidegate_policies::{Keywords, LATER_VARIABLES, LaterVariable, normalized};

use crate::schema_node::Node;

/// A place in a document that a release below `level` would ignore or misread.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Requirement {
    /// The feature level that introduced what is there.
    pub level: u32,
    /// The path of the field; empty if the kind itself is new.
    pub path: String,
}

/// Lists the requirements of a canonical document. Defaults, blank values and disabled plugins have none.
#[must_use]
pub fn requirements(kind: Kind, document: &Value) -> Vec<Requirement> {
    let mut walk = Walk::default();
    if let Some((_, spec)) = manifests::find(kind.name()) {
        walk.add(spec.since, "");
        walk.declared(spec.shape, document, "");
    }
    walk.expressions(LATER_VARIABLES, document, "");
    walk.found
}

#[derive(Default)]
pub(super) struct Walk {
    pub(super) found: Vec<Requirement>,
}

impl Walk {
    fn add(&mut self, since: Option<u32>, path: &str) {
        self.found.extend(since.map(|level| Requirement {
            level,
            path: path.to_owned(),
        }));
    }

    pub(super) fn declared(&mut self, shape: Shape, value: &Value, path: &str) {
        match shape {
            Shape::Object(object) | Shape::Open(object) => {
                if let Ok(value) = normalized(value) {
                    for field in object.fields {
                        self.field(field, &value, path);
                    }
                }
            }
            Shape::List(item) | Shape::Map(item) => {
                for (path, child) in children(value, path) {
                    self.declared(*item, child, &path);
                }
            }
            _ => {}
        }
    }

    fn field(&mut self, field: &Field, object: &Value, parent: &str) {
        let value = &object[field.name];
        match Node::selected(field.shape, object) {
            Node::Plugin { root, .. } if Part::of(object).is_enabled() => {
                // A plugin is in use even without a configuration.
                self.add(since(root), parent);
                if let Ok(configuration) = normalized(value) {
                    self.inside(root, root, &configuration, &field_path(parent, field));
                }
            }
            Node::Declared(shape) if !is_default(value, &field.default.to_json()) => {
                let path = field_path(parent, field);
                self.add(field.since, &path);
                let items = value
                    .as_array()
                    .map_or(std::slice::from_ref(value), Vec::as_slice);
                for (word, level) in field.value_since {
                    if items.iter().any(|item| is_one_of(item, &[word])) {
                        self.add(Some(*level), &path);
                    }
                }
                self.declared(shape, value, &path);
            }
            _ => {}
        }
    }

    /// `schema` is a part of `root`, the JSON Schema of a plugin.
    pub(super) fn plugin(&mut self, root: &Value, schema: &Value, value: &Value, path: &str) {
        if !is_default(value, Keywords::of(schema).default) && is_variant_of(schema, value) {
            self.add(since(schema), path);
            self.inside(root, schema, value, path);
        }
    }

    fn inside(&mut self, root: &Value, schema: &Value, value: &Value, path: &str) {
        for part in subschemas(root, schema) {
            self.plugin(root, part, value, path);
        }
        let keywords = Keywords::of(schema);
        for (name, field) in keywords.properties.into_iter().flatten() {
            self.plugin(root, field, &value[name], &field_path(path, name));
        }
        if let Some(item) = item_schema(schema) {
            for (path, child) in children(value, path) {
                self.plugin(root, item, child, &path);
            }
        }
    }

    pub(super) fn expressions(&mut self, later: &[LaterVariable], value: &Value, path: &str) {
        if later.is_empty() {
            return;
        }
        for (path, child) in children(value, path) {
            self.expressions(later, child, &path);
        }
        let Some(text) = value.as_str().map(str::trim) else {
            return;
        };
        // A condition may lack its braces.
        let template = if text.starts_with('#') {
            Template::compile(&format!("{{{text}}}"))
        } else {
            Template::compile(text)
        };
        for (name, property) in template.iter().flat_map(Template::variables) {
            let used = later.iter().filter(|variable| {
                variable.name == name
                    && (variable.property.is_none() || variable.property == property)
            });
            self.add(used.map(|variable| variable.since).max(), path);
        }
    }
}

pub(super) fn since(schema: &Value) -> Option<u32> {
    Keywords::of(schema).since?.try_into().ok()
}

/// Returns the schemas that describe the same value: the target of a reference, and the variants of an enum.
pub(super) fn subschemas<'a>(
    root: &'a Value,
    schema: &'a Value,
) -> impl Iterator<Item = &'a Value> {
    let lists = ["anyOf", "oneOf", "allOf"].map(|name| <&[Value]>::of_field(schema.get(name)));
    lists
        .into_iter()
        .flatten()
        .chain(Keywords::of(schema).target(root))
}

/// Returns the schema of the items of a list or a map.
pub(super) fn item_schema(schema: &Value) -> Option<&Value> {
    let item = schema
        .get("items")
        .or_else(|| schema.get("additionalProperties"));
    item.filter(|item| item.is_object())
}

/// Returns false if `schema` is a variant of an enum, and `value` is another.
fn is_variant_of(schema: &Value, value: &Value) -> bool {
    let has_constant = |schema: &Value, value: &Value| {
        let constant = schema.get("const").and_then(Value::as_str);
        constant.is_none_or(|word| is_one_of(value, &[word]))
    };
    let mut fields = Keywords::of(schema).properties.into_iter().flatten();
    has_constant(schema, value) && fields.all(|(name, field)| has_constant(field, &value[name]))
}

/// Returns the items of a list or the values of an object, each with its path.
fn children<'a>(value: &'a Value, path: &'a str) -> impl Iterator<Item = (String, &'a Value)> {
    let items = value.as_array().into_iter().flatten().enumerate();
    let items = items.map(move |(index, item)| (format!("{path}[{index}]"), item));
    let fields = value.as_object().into_iter().flatten();
    items.chain(fields.map(move |(name, field)| (field_path(path, name), field)))
}
