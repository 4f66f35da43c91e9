//! Finds the fields of a document that its schema does not declare. They are kept without effect and reported, since they may
//! be typos.

use serde_json::{Map, Value};

use crate::{
    api::fields::api,
    codes::NoticeCode,
    read::field_path,
    schema::{Applies, Object, Shape},
    short_forms::is_short_form,
    validate::unknown_security_setting,
    violation::{Notice, Violation},
};

/// Maximum number of notices per document.
const NOTICES_MAX: usize = 100;

/// An unknown field at its first occurrence.
struct UnknownField {
    path: String,
    /// The path without indexes, so that a field is reported once for all similar parts.
    kind: String,
    /// Number of further occurrences.
    others: usize,
}

/// Returns notices about the unknown fields of a document.
pub(super) fn unknown_field_notices(document: &Map<String, Value>, shape: Shape) -> Vec<Notice> {
    let mut found = Vec::new();
    if let Shape::Object(object) = shape {
        walk_object(document, object, "", &mut |path, _, _, is_declared| {
            if !is_declared {
                UnknownField::add(path, &mut found);
            }
        });
    }
    let is_api = matches!(shape, Shape::Object(object) if object.name == "api");
    let notices = found.iter().map(|field| {
        if is_api && is_short_form(&field.kind) {
            field
                .notice()
                .with_remedy("This short form needs `apiVersion: tidegate/v2`.")
        } else {
            field.notice()
        }
    });
    notices.collect()
}

/// Lists the unknown fields of an API definition that require TLS or authentication, except in the
/// configurations of policies, plans and resources.
#[must_use]
pub fn unknown_security_settings(document: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    walk_value(document, api::SHAPE, "", &mut |path, name, parent, _| {
        if parent.get("enabled") != Some(&Value::Bool(false)) {
            found.extend(unknown_security_setting(&path, name, &parent[name]));
        }
    });
    found
}

/// Calls `visit` with the path and the name of each unknown field that is not empty, and with the object that has it. The
/// configurations of policies, plans and resources are left out.
pub fn visit_unknown_fields(
    document: &Value,
    shape: Shape,
    mut visit: impl FnMut(String, &str, &Map<String, Value>),
) {
    walk_value(
        document,
        shape,
        "",
        &mut |path, name, parent, is_declared| {
            if !is_declared {
                visit(path, name, parent);
            }
        },
    );
}

/// Receives the path and the name of a field that nothing reads, the object that has it, and whether the schema declares it.
type Visitor<'a> = dyn FnMut(String, &str, &Map<String, Value>, bool) + 'a;

fn walk_value(value: &Value, shape: Shape, path: &str, found: &mut Visitor<'_>) {
    match (shape, value) {
        (Shape::Object(object), Value::Object(fields)) => walk_object(fields, object, path, found),
        (Shape::List(shape) | Shape::Map(shape), Value::Array(items)) => {
            for (index, item) in items.iter().enumerate() {
                walk_value(item, *shape, &format!("{path}[{index}]"), found);
            }
        }
        (Shape::List(shape) | Shape::Map(shape), Value::Object(fields)) => {
            for (name, item) in fields {
                walk_value(item, *shape, &field_path(path, name), found);
            }
        }
        // Values of the wrong type are reported when they are read.
        _ => {}
    }
}

fn walk_object(fields: &Map<String, Value>, object: &Object, path: &str, found: &mut Visitor<'_>) {
    for (name, value) in fields {
        let is_tolerated = object.tolerated.contains(&name.as_str());
        // An older spelling can differ only in its letter case.
        let declared = object
            .fields
            .iter()
            .find(|field| field.name == name || (is_tolerated && field.eq_ignore_ascii_case(name)));
        if declared.is_some_and(|field| matches!(field.applies, [Applies::NotEnforced(_)])) {
            found(field_path(path, name), name, fields, true);
        }
        let shape = match declared.map(|field| field.shape) {
            Some(Shape::ByType(shapes)) => {
                let kind = fields.get("type").and_then(Value::as_str);
                shapes
                    .iter()
                    .find(|(known, _)| Some(*known) == kind)
                    .map(|(_, shape)| *shape)
            }
            None if !is_tolerated && !name.starts_with("x-tidegate-") && !is_empty(value) => {
                found(field_path(path, name), name, fields, false);
                None
            }
            shape => shape,
        };
        if let Some(shape) = shape {
            walk_value(value, shape, &field_path(path, name), found);
        }
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

impl UnknownField {
    fn add(path: String, found: &mut Vec<Self>) {
        let between = path.split(']').filter_map(|part| part.split('[').next());
        let kind: String = between.collect();
        if let Some(known) = found.iter_mut().find(|known| known.kind == kind) {
            known.others += 1;
        } else if found.len() < NOTICES_MAX {
            let others = 0;
            found.push(Self { path, kind, others });
        }
    }

    fn notice(&self) -> Notice {
        let message = "unknown field; it is kept but has no effect";
        let message = match self.others {
            0 => message.to_owned(),
            1 => format!("{message}, here and in another place"),
            others => format!("{message}, here and in {others} other places"),
        };
        Notice::new(NoticeCode::UnknownField, self.path.as_str(), message)
    }
}
