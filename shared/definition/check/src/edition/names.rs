//! Finds the names in a document that its schema does not have, and what their author may have meant.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_model::{
    Violation, field_path, is_same_label,
    lenient::Lenient as _,
    nearest,
    schema::{Registry, Shape},
    short_forms::{added_fields, stays_open},
};
use tidegate_policies::{Keywords, find_security};

use super::other_names::equivalent_of;
use crate::{
    limits::VIOLATIONS_MAX,
    schema_node::{Node, plugin, plugins},
};

/// Lists the unknown fields, plugins and words of a value, each with the nearest valid name.
#[must_use]
pub fn unknown_fields(value: &Value, shape: Shape) -> Vec<Violation> {
    let mut names = Names::default();
    names.check(value, shape, "");
    names.violations
}

/// Returns `expected`, with the nearest of `known` if one is near.
pub(super) fn suggesting(expected: &str, written: &str, known: &[&str]) -> String {
    match nearest(written, known.iter().copied()) {
        Some(name) => format!("{expected} (did you mean `{name}`?)"),
        None => expected.to_owned(),
    }
}

#[derive(Default)]
pub(super) struct Names {
    pub(super) violations: Vec<Violation>,
    /// The nearest name for each path whose value its enum does not list. Only its reader knows whether that is an alias.
    pub(super) suggestions: BTreeMap<String, &'static str>,
}

impl Names {
    pub(super) fn check(&mut self, value: &Value, shape: Shape, path: &str) {
        self.value(value, Node::Declared(shape), None, path);
    }

    fn is_full(&self) -> bool {
        self.violations.len() >= VIOLATIONS_MAX
    }

    fn value(&mut self, value: &Value, node: Node, parent: Option<Node>, path: &str) {
        match (value, node.item()) {
            _ if self.is_full() => {}
            (Value::Array(items), Some(item)) => {
                for (index, value) in items.iter().enumerate() {
                    self.value(value, item, parent, &format!("{path}[{index}]"));
                }
            }
            (Value::Object(fields), None) => {
                self.plugin_name(value, node, path);
                for (name, inner) in fields {
                    let path = field_path(path, name);
                    if let Some(field) = node.field(name, value) {
                        self.value(inner, field, Some(node), &path);
                    } else if !self.is_full() && !tolerates(node, name) {
                        self.violations
                            .push(unknown_field(name, value, node, parent, &path));
                    }
                }
            }
            (Value::String(text), None) => match serde_json::from_str::<Value>(text) {
                // A configuration can be written as JSON in a text.
                Ok(object) if object.is_object() && !field_names(node).is_empty() => {
                    self.value(&object, node, parent, path);
                }
                _ => self.word(text, node, path),
            },
            // Values of the wrong type are reported when they are read.
            _ => {}
        }
    }

    fn word(&mut self, text: &str, node: Node, path: &str) {
        let known = node.choices();
        if text.is_empty() || known.contains(&text) {
            return;
        }
        if matches!(node, Node::Declared(Shape::Words(_)))
            && !known.iter().any(|word| is_same_label(word, text))
        {
            let expected = suggesting(&format!("one of {}", known.join(", ")), text, &known);
            self.violations
                .push(Violation::new(path, format!("{text:?}"), expected));
        } else if let Some(name) = nearest(text, known) {
            self.suggestions.insert(path.to_owned(), name);
        }
    }

    fn plugin_name(&mut self, object: &Value, node: Node, path: &str) {
        let Node::Declared(shape) = node else {
            return;
        };
        for field in shape.fields() {
            let Shape::Plugin(registry @ (Registry::Policies | Registry::Resources)) = field.shape
            else {
                continue;
            };
            let name = <&str>::of_field(object.get(registry.selector()));
            if name.is_empty() || plugin(registry, name).is_some() {
                continue;
            }
            let known: Vec<_> = plugins(registry).iter().map(|(name, _)| *name).collect();
            let expected = if registry == Registry::Resources {
                suggesting("a known type of resource", name, &known)
            } else if find_security(name).is_some() {
                format!(
                    "a known policy: this name belongs in the `security` of a plan, as in `plans: [{{name: Clients, security: {name}}}]`"
                )
            } else if let Some(equivalent) = equivalent_of(name) {
                format!("a known policy (did you mean {equivalent}?)")
            } else {
                suggesting("a known policy", name, &known)
            };
            let path = field_path(path, registry.selector());
            self.violations
                .push(Violation::new(path, format!("{name:?}"), expected));
        }
    }
}

/// Returns whether an object can have a field that it does not declare.
fn tolerates(node: Node, name: &str) -> bool {
    match node {
        Node::Declared(Shape::Open(object)) if stays_open(object.name) => true,
        Node::Declared(Shape::Object(object) | Shape::Open(object)) => {
            object.tolerated.contains(&name) || name.starts_with("x-tidegate-")
        }
        Node::Declared(_) => true,
        Node::Plugin { schema, .. } => {
            let object = Keywords::of(schema);
            let is_closed = object.properties.is_some()
                || (*object.types == "object" && schema.get("additionalProperties").is_none());
            // A field that is not enforced gets an error that says so.
            !is_closed
                || object.reads_undeclared(name)
                || object.not_enforced.iter().any(|one| one == Some(name))
        }
    }
}

/// Returns the fields that an author can write in an object, or in the objects of a list.
pub(super) fn field_names(node: Node) -> Vec<&'static str> {
    match node.item().unwrap_or(node) {
        Node::Declared(Shape::Object(object) | Shape::Open(object)) => {
            let fields = added_fields(object.name).iter().chain(object.fields);
            fields
                .filter(|field| !field.never_applies())
                .map(|field| field.name)
                .collect()
        }
        Node::Declared(_) => Vec::new(),
        Node::Plugin { schema, .. } => {
            let fields = Keywords::of(schema).properties.into_iter().flatten();
            fields.map(|(name, _)| name.as_str()).collect()
        }
    }
}

/// Returns the schema of a field that an object has only in `tidegate/v2`.
fn short_form(node: Node, name: &str) -> Option<Node> {
    let Node::Declared(Shape::Object(object) | Shape::Open(object)) = node else {
        return None;
    };
    let mut fields = added_fields(object.name).iter();
    let field = fields.find(|field| field.name == name)?;
    Some(Node::Declared(field.shape))
}

/// Returns how an object spells a setting that its author has taken from another product, or from a flow.
fn own_spelling(node: Node, name: &str) -> Option<String> {
    let is_plan = matches!(node, Node::Declared(Shape::Object(object) | Shape::Open(object)) if object.name == "plan");
    let spelling = match (node, name) {
        (Node::Plugin { schema, .. }, _) => Keywords::of(schema).instead[name].as_str()?,
        (_, "method" | "methods") if is_plan => {
            "a rule such as `selectionRule: \"{#request.method == 'GET'}\"`"
        }
        (_, "headers" | "condition" | "selectors") if is_plan => {
            "`paths`, or a rule such as `selectionRule: \"{#request.headers['X-Tier'][0] == 'gold'}\"`"
        }
        _ => return None,
    };
    Some(spelling.to_owned())
}

/// The field's value is never shown: nothing marks it if it is a secret.
fn unknown_field(
    name: &str,
    object: &Value,
    node: Node,
    parent: Option<Node>,
    path: &str,
) -> Violation {
    if let Some(expected) = own_spelling(node, name) {
        return Violation::new(path, "an unknown field", expected);
    }
    let mut known = field_names(node);
    known.retain(|own| *own != name);
    let has_it =
        |other: Option<Node>| other.is_some_and(|other| field_names(other).contains(&name));
    let below = known
        .iter()
        .filter(|own| has_it(short_form(node, own).or_else(|| node.field(own, object))));
    let below: Vec<_> = below.take(2).copied().collect();
    let places = [
        nearest(name, known.iter().copied()).map(|near| format!("`{near}`")),
        (!below.is_empty()).then(|| format!("`{name}` inside `{}`", below.join("` or `"))),
        has_it(parent).then(|| format!("`{name}` one level higher")),
        equivalent_of(name).map(str::to_owned),
    ];
    let places: Vec<_> = places.into_iter().flatten().collect();
    let expected = match (places.is_empty(), known.is_empty()) {
        (false, _) => places.join(", or "),
        (true, false) => format!("one of {}", known.join(", ")),
        (true, true) => "no fields".to_owned(),
    };
    Violation::new(path, "an unknown field", expected)
}
