//! Finds and writes the fields that get another value than edges assume when they are absent.

use serde_json::{Map, Value};
use tidegate_model::{
    Edition, Kind,
    lenient::{Items, Lenient as _},
    lenient_structs, manifests,
    release::SUPPORTED,
    schema::{Field, Setting, Shape, is_blank, is_one_of},
};
use tidegate_policies::{Keywords, has_effect};

use crate::schema_node::Node;

/// The feature level from which every format gets the safe defaults. Earlier nodes would store the same file without them.
const SAFE_DEFAULTS_LEVEL: u32 = 9;

/// The fields with a safe default that `tidegate/v2` also writes below that level.
const SAFE_IN_RELEASED_V2: &[&str] = &[
    "idempotentOnly",
    "isInclusiveHostCount",
    "mandatory",
    "onUnreachable",
    "signIds",
    "useResponseCacheHeaders",
];

/// A place in a document that has a safe default, or a default of `tidegate/v2`.
#[derive(Clone, Debug, PartialEq)]
pub struct MarkedField {
    /// The names and list positions that lead to it.
    pub path: Vec<String>,
    /// What the document has there; null if it has nothing.
    pub value: Value,
    /// The value that behaves as an absent field does on edges.
    pub v1: Value,
    /// The default of `tidegate/v2`.
    pub v2: Value,
    /// Whether the other formats get that default too.
    pub is_safe: bool,
    has_parent: bool,
    /// The feature level that introduced the field.
    since: Option<u64>,
}

impl MarkedField {
    /// Returns its path as messages write it, such as `flows[0].name`.
    #[must_use]
    pub fn written_path(&self) -> String {
        let parts = self.path.iter().map(|part| {
            if part.parse::<usize>().is_ok() {
                format!("[{part}]")
            } else {
                format!(".{part}")
            }
        });
        parts.collect::<String>().trim_start_matches('.').to_owned()
    }

    /// Returns whether it has a safe default that no format wrote in the previous release.
    pub(super) fn is_new_in_v2(&self) -> bool {
        let name = self.path.last().map_or("", String::as_str);
        self.is_safe && !SAFE_IN_RELEASED_V2.contains(&name)
    }

    fn exists_at(&self, level: u32) -> bool {
        self.since.is_none_or(|since| since <= u64::from(level))
    }

    fn is_written(&self, edition: Edition, level: u32) -> bool {
        let has_safe_defaults = level >= SAFE_DEFAULTS_LEVEL;
        self.exists_at(level)
            && match edition {
                Edition::V1 => self.is_safe && has_safe_defaults,
                Edition::V2 => has_safe_defaults || !self.is_new_in_v2(),
            }
    }
}

/// Lists the marked fields of a canonical document, present or not, wherever they have an effect.
#[must_use]
pub fn marked_fields(kind: Kind, canonical: &Value) -> Vec<MarkedField> {
    let mut walk = Walk::default();
    if let Some((_, spec)) = manifests::find(kind.manifest_kind()) {
        walk.value(&Setting::root(canonical), Node::Declared(spec.shape));
    }
    walk.found
}

/// Writes into each marked field that is absent or blank the default of `tidegate/v2`, or for `tidegate/v1` what edges assume.
pub fn write_defaults(kind: Kind, canonical: &mut Value, edition: Edition) {
    write_absent(kind, canonical, &|field| match edition {
        Edition::V1 => Some(field.v1.clone()),
        Edition::V2 => Some(field.v2.clone()),
    });
}

/// Writes the defaults that a document of `edition` gets in a cluster at the feature `level`. Returns the paths of the safe ones.
pub(super) fn write_defaults_at(
    kind: Kind,
    canonical: &mut Value,
    edition: Edition,
    level: u32,
) -> Vec<Vec<String>> {
    if level < SUPPORTED {
        // An export spells these out, and the cluster would reject them although they ask for nothing.
        for field in marked_fields(kind, canonical) {
            if !field.exists_at(level) && field.value == field.v1 {
                remove(canonical, &field.path);
            }
        }
    }
    write_absent(kind, canonical, &|field| {
        field.is_written(edition, level).then(|| field.v2.clone())
    })
}

/// Writes what `choose` returns into each marked field that is absent or blank. Returns the paths of the safe ones among them.
pub(super) fn write_absent(
    kind: Kind,
    canonical: &mut Value,
    choose: &dyn Fn(&MarkedField) -> Option<Value>,
) -> Vec<Vec<String>> {
    let mut safe_paths = Vec::new();
    // Fields of existing objects come first, because `inheritConfiguration` decides which objects are needed. The last
    // round writes the fields that apply only with another default.
    for creates_parents in [false, true, true] {
        let absent: Vec<_> = marked_fields(kind, canonical)
            .into_iter()
            .filter(|field| is_blank(&field.value))
            .filter_map(|field| choose(&field).map(|value| (field, value)))
            .collect();
        if absent.is_empty() {
            break;
        }
        for (field, value) in absent {
            if (field.has_parent || creates_parents)
                && let Some(place) = place(canonical, &field.path)
            {
                *place = value;
                if field.is_safe {
                    safe_paths.push(field.path);
                }
            }
        }
    }
    safe_paths
}

/// Removes the field at a path, and the objects on the way that have nothing else.
pub(super) fn remove(value: &mut Value, path: &[String]) {
    let Some((name, rest)) = path.split_first() else {
        return;
    };
    match value {
        Value::Array(items) => {
            let index = name.parse::<usize>().ok();
            if let Some(item) = index.and_then(|index| items.get_mut(index)) {
                remove(item, rest);
            }
        }
        Value::Object(fields) => {
            if let Some(inner) = fields.get_mut(name) {
                remove(inner, rest);
                if rest.is_empty() || inner.as_object().is_some_and(Map::is_empty) {
                    fields.shift_remove(name);
                }
            }
        }
        _ => {}
    }
}

/// Returns the value at a path, and creates the objects on the way.
fn place<'a>(value: &'a mut Value, path: &[String]) -> Option<&'a mut Value> {
    let Some((name, rest)) = path.split_first() else {
        return Some(value);
    };
    if is_absent(value) {
        *value = Value::Object(Map::new());
    }
    let inner = match value {
        Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?)?,
        Value::Object(fields) => fields.entry(name.as_str()).or_insert(Value::Null),
        _ => return None,
    };
    place(inner, rest)
}

/// Readers take blank text for an empty configuration.
fn is_absent(value: &Value) -> bool {
    value.is_null() || (value.is_string() && is_blank(value))
}

/// Returns whether an object has one of the `settings`, which are written as `name` or as `name: value`.
fn has_any<'a>(object: &Value, settings: Items<'a, Option<&'a str>>) -> bool {
    settings
        .iter()
        .flatten()
        .any(|setting| match setting.split_once(": ") {
            Some((name, value)) => is_one_of(&object[name], &[value]),
            None => !is_blank(&object[setting]),
        })
}

lenient_structs! {
    /// The few [`Keywords`] that decide whether the walk looks at a plugin's field.
    struct PluginSchema<'a> {
        properties: Option<&'a Map<String, Value>> = "properties",
        v2_default: &'a Value = "x-v2-default",
        safe_default: &'a Value = "x-safe-default",
    }
}

impl PluginSchema<'_> {
    fn has_written_default(&self) -> bool {
        !self.v2_default.is_null() || !self.safe_default.is_null()
    }
}

#[derive(Default)]
struct Walk {
    path: Vec<String>,
    found: Vec<MarkedField>,
}

impl Walk {
    fn value(&mut self, at: &Setting<'_>, node: Node) {
        if let (Value::Array(items), Some(item)) = (at.value, node.item()) {
            for (index, value) in items.iter().enumerate() {
                self.path.push(index.to_string());
                self.value(&Setting { value, ..*at }, item);
                self.path.pop();
            }
            return;
        }
        match node {
            Node::Declared(Shape::Object(object) | Shape::Open(object)) => {
                // Creating such an object would make the document invalid, or switch something on.
                let needs_author = |field: &Field| field.is_required || field.name == "enabled";
                if at.value.is_object() || !object.fields.iter().any(needs_author) {
                    for field in object.fields {
                        self.declared_field(at, field);
                    }
                }
            }
            Node::Declared(Shape::Map(item)) => {
                for (name, value) in at.value.as_object().into_iter().flatten() {
                    self.enter(&at.child(name, value), Node::Declared(*item));
                }
            }
            Node::Declared(_) => {}
            Node::Plugin { root, schema } => {
                for (name, field) in PluginSchema::of(schema).properties.into_iter().flatten() {
                    self.plugin_field(at, name, root, field);
                }
            }
        }
    }

    fn declared_field(&mut self, object: &Setting<'_>, field: &Field) {
        let setting = object.child(field.name, &object.value[field.name]);
        let v2 = field.v2_default.to_json();
        let node = Node::selected(field.shape, object.value);
        let is_leaf = matches!(node, Node::Declared(shape) if shape.fields().is_empty());
        if is_leaf && v2.is_null() {
            return;
        }
        // Some conditions hold for any empty value. What counts is whether they hold once it has content.
        let content = Value::from_iter([("", true)]);
        let value = match (is_blank(setting.value), is_leaf) {
            (false, _) => setting.value,
            (true, true) => &v2,
            (true, false) => &content,
        };
        let filled = Setting { value, ..setting };
        if !field.applies.iter().all(|rule| rule.holds(&filled))
            || !field.v2_when.iter().all(|rule| rule.holds(&setting))
        {
            return;
        }
        if is_leaf {
            let since = field.since.map(u64::from);
            let v1 = field.default.to_json();
            self.add(&setting, v1, v2, field.has_safe_default, since);
        } else {
            self.enter(&setting, node);
        }
    }

    fn plugin_field(
        &mut self,
        object: &Setting<'_>,
        name: &str,
        root: &'static Value,
        field: &'static Value,
    ) {
        let setting = object.child(name, &object.value[name]);
        let has_parts = setting.value.is_object() || setting.value.is_array();
        // Most fields are neither marked nor lead to one, and reading all their keywords is slow.
        if !has_parts && !PluginSchema::of(field).has_written_default() {
            return;
        }
        let marks = Keywords::of(field);
        if !has_effect(field, &setting) || has_any(object.value, marks.v2_unless) {
            return;
        }
        if !marks.written_default().is_null() {
            let is_decided = has_any(object.value, marks.safe_unless);
            let implied = (is_decided && marks.v2_default.is_null()).then_some(marks.safe_default);
            let v1 = implied
                .into_iter()
                .chain([marks.v1_default, marks.default])
                .find(|one| !one.is_null());
            self.add(
                &setting,
                v1.cloned().unwrap_or(Value::Bool(false)),
                marks.written_default().clone(),
                !marks.safe_default.is_null() && !is_decided,
                marks.since,
            );
        } else if has_parts {
            self.enter(&setting, Node::in_plugin(root, field));
        }
    }

    fn enter(&mut self, setting: &Setting<'_>, node: Node) {
        self.path.push(setting.name.to_owned());
        self.value(setting, node);
        self.path.pop();
    }

    fn add(
        &mut self,
        setting: &Setting<'_>,
        v1: Value,
        v2: Value,
        is_safe: bool,
        since: Option<u64>,
    ) {
        let mut path = self.path.clone();
        path.push(setting.name.to_owned());
        self.found.push(MarkedField {
            path,
            value: setting.value.clone(),
            v1,
            v2,
            is_safe,
            since,
            has_parent: setting.parent.is_some_and(|parent| !is_blank(parent.value)),
        });
    }
}
