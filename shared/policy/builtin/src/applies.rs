//! Reads when the fields of a plugin's configuration have an effect.
//!
//! A field states it with `#[schemars(extend("x-applies" = …))]`, in one of these forms of [`Applies`]:
//!
//! - `{"with": "PATH", "values": […]}` or `{"unless": "PATH", "values": […]}`, where `values` can be left out;
//! - `{"with": "NAME", "expression": true}`, for a field that needs an expression in the text beside it;
//! - `{"with": "NAME", "containing": "TEXT"}`, for a field that needs `TEXT` there;
//! - `{"never": true}`.
//!
//! Its default is not reported. That is `false`, unless the mark or the schema has a `default`.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Notice,
    lenient::{Items, Lenient as _},
    lenient_structs,
    schema::{Applies, Setting, is_default},
};
use tidegate_policy::Keywords;

const KEYWORD: &str = "x-applies";

lenient_structs! {
    #[derive(Clone, Copy)]
    struct Mark<'a> {
        with: Option<&'a str> = "with",
        unless: Option<&'a str> = "unless",
        values: Items<'a, Option<&'a str>> = "values",
        default: &'a Value = "default",
        expression: Option<bool> = "expression",
        containing: Option<&'a str> = "containing",
    }
}

/// Returns the sentence that says when the field with this schema applies; `None` if it always does.
#[must_use]
pub fn describe_applies(field: &Value) -> Option<String> {
    let mark = Mark::of(field.get(KEYWORD)?);
    Some(condition(mark, &values(mark)).describe())
}

/// Returns whether a setting with the schema `field` has an effect where it is.
#[must_use]
pub fn has_effect(field: &Value, setting: &Setting<'_>) -> bool {
    let Some(mark) = field.get(KEYWORD).map(Mark::of) else {
        return true;
    };
    let sibling = setting.parent.zip(mark.with);
    let text = sibling.and_then(|(parent, name)| parent.value.get(name)?.as_str());
    let text = text.unwrap_or_default();
    condition(mark, &values(mark)).holds(setting)
        && (mark.expression != Some(true) || has_expression(text))
        && mark.containing.is_none_or(|part| text.contains(part))
}

fn has_expression(text: &str) -> bool {
    Template::compile(text).is_ok_and(|template| !template.is_literal())
}

/// Returns the notice for a setting with the schema `field`, if it is set and does not apply.
pub(crate) fn check(field: &Value, setting: &Setting<'_>, path: &str) -> Option<Notice> {
    let mark = Mark::of(field.get(KEYWORD)?);
    let default = [mark.default, Keywords::of(field).default]
        .into_iter()
        .find(|one| !one.is_null());
    if is_default(setting.value, default.unwrap_or(&Value::Bool(false))) {
        return None;
    }
    condition(mark, &values(mark)).check(setting, path)
}

fn values(mark: Mark<'_>) -> Vec<&str> {
    mark.values.iter().flatten().collect()
}

fn condition<'a>(mark: Mark<'a>, values: &'a [&'a str]) -> Applies<'a> {
    match (mark.with, mark.unless) {
        (Some(other), _) => Applies::With(other, values),
        (None, Some(other)) => Applies::Unless(other, values),
        (None, None) => Applies::Never,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{POLICIES, SECURITY_KINDS, resolved, resources::RESOURCE_KINDS};

    #[test]
    fn every_mark_names_a_field_and_its_values() {
        let schemas = POLICIES.iter().map(|policy| policy.schema());
        let schemas = schemas.chain(SECURITY_KINDS.iter().map(|kind| (kind.schema)()));
        for root in schemas.chain(RESOURCE_KINDS.iter().map(|kind| (kind.schema)())) {
            let nested = root["$defs"]
                .as_object()
                .into_iter()
                .flat_map(|all| all.values());
            for object in nested.chain([&root]) {
                let fields = object["properties"].as_object().into_iter().flatten();
                for mark in fields.filter_map(|(_, field)| field.get(KEYWORD)) {
                    let Some(path) = mark["with"].as_str().or(mark["unless"].as_str()) else {
                        assert_eq!(mark["never"], true, "{mark}");
                        continue;
                    };
                    let (start, path) = path
                        .strip_prefix("../")
                        .map_or((object, path), |rest| (&root, rest));
                    let other = path
                        .split('.')
                        .fold(start, |at, name| resolved(&root, &at["properties"][name]));
                    let text = other.to_string().replace("boolean", "true false");
                    assert!(
                        other.is_object()
                            && values(Mark::of(mark))
                                .iter()
                                .all(|value| text.contains(value)),
                        "{mark}"
                    );
                }
            }
        }
    }
}
