//! Describes the fields of `tidegate/v2`, as `tidegate schema`, `tidegate explain` and the reference show them.

use serde_json::Value;

use crate::{
    schema::{Applies, Field, Shape},
    short_forms::{accepts_type_alone, added_fields, is_inferred},
};

/// Returns the fields of an object, or of the objects in a list or map, followed by those that `tidegate/v2` adds. Each has its
/// documentation, which also names another default of Gravitee's formats.
#[must_use]
pub fn documented_fields(shape: Shape) -> Vec<(Field, String)> {
    let object = match shape {
        Shape::Object(object) | Shape::Open(object) => object,
        Shape::List(item) | Shape::Map(item) => return documented_fields(*item),
        _ => return Vec::new(),
    };
    let common = object.fields.iter().map(|field| {
        let mut sentences = vec![field.documentation()];
        if is_inferred(object.name, field.name) {
            sentences.push("It can be left out where the other fields imply it.".to_owned());
        }
        if matches!(field.shape, Shape::Object(inner) if accepts_type_alone(inner.name)) {
            sentences.push("It can be just the value of its `type`.".to_owned());
        }
        if !field.v2_default.to_json().is_null() {
            let plain = field.default.to_json();
            sentences.extend(describe_default(
                field.v2_when,
                &plain,
                field.has_safe_default,
            ));
        }
        (*field, sentences.join(" "))
    });
    let added = added_fields(object.name).iter().map(|field| {
        (
            *field,
            format!("{} This is a short form.", field.documentation()),
        )
    });
    common.chain(added).collect()
}

/// Returns the sentences that say where the default of `tidegate/v2` does not apply, and that `plain` applies there. Gravitee's
/// formats have that default only if it `is_safe`. Returns `None` if it applies everywhere.
#[must_use]
pub fn describe_default(
    conditions: &[Applies<'_>],
    plain: &Value,
    is_safe: bool,
) -> Option<String> {
    let fallback = match plain {
        Value::Null => "the field stays unset".to_owned(),
        Value::String(text) => format!("the default is `{text}`"),
        other => format!("the default is `{other}`"),
    };
    if conditions.is_empty() {
        return (!is_safe).then(|| format!("In Gravitee's formats {fallback}."));
    }
    let predicates: Vec<_> = conditions.iter().map(|rule| rule.predicate()).collect();
    let formats = if is_safe {
        ""
    } else {
        " and in Gravitee's formats,"
    };
    Some(format!(
        "The default {}. Where it does not apply,{formats} {fallback}.",
        predicates.join(", and ")
    ))
}
