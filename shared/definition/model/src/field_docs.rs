//! Describes fields for both editions, as `tidegate schema`, `tidegate explain` and the reference show them.

use serde_json::Value;

use crate::{
    schema::{Applies, Field, Shape},
    short_forms::{accepts_type_alone, added_fields, is_inferred},
};

/// Returns the fields of an object, or of the objects in a list or map, followed by those that `tidegate/v2` adds. Each has its
/// documentation, which says what differs in that edition.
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
            sentences.push(
                "In `tidegate/v2` it can be left out where the other fields imply it.".to_owned(),
            );
        }
        if matches!(field.shape, Shape::Object(inner) if accepts_type_alone(inner.name)) {
            sentences.push("In `tidegate/v2` it can be just the value of its `type`.".to_owned());
        }
        let describe = if field.has_safe_default {
            describe_safe_default
        } else {
            describe_v2_default
        };
        sentences.extend(describe(&field.v2_default.to_json(), field.v2_when));
        (*field, sentences.join(" "))
    });
    let added = added_fields(object.name).iter().map(|field| {
        (
            *field,
            format!(
                "{} Only `tidegate/v2` has this field.",
                field.documentation()
            ),
        )
    });
    common.chain(added).collect()
}

/// Returns the sentences that state a default of `tidegate/v2` and its conditions; `None` if the default is null.
#[must_use]
pub fn describe_v2_default(default: &Value, conditions: &[Applies<'_>]) -> Option<String> {
    describe_default("`tidegate/v2`", default, conditions)
}

/// As [`describe_v2_default`], for a safe default.
#[must_use]
pub fn describe_safe_default(default: &Value, conditions: &[Applies<'_>]) -> Option<String> {
    describe_default("every format", default, conditions)
}

fn describe_default(formats: &str, default: &Value, conditions: &[Applies<'_>]) -> Option<String> {
    let value = match default {
        Value::Null => return None,
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let statement = format!("In {formats} the default is `{value}`.");
    let predicates: Vec<_> = conditions.iter().map(|rule| rule.predicate()).collect();
    Some(if predicates.is_empty() {
        statement
    } else {
        format!("{statement} That default {}.", predicates.join(", and "))
    })
}
