//! The order in which Ajv finds errors. It decides which one is reported without `allErrors`.

use jsonschema::ValidationError;
use serde_json::Value as Json;

use crate::{pointer, value::Value};

const KEYWORDS: &str = "type $dynamicRef $ref const enum not anyOf oneOf allOf then else \
    maximum minimum exclusiveMaximum exclusiveMinimum multipleOf maxLength minLength pattern format \
    maxItems minItems additionalItems prefixItems items contains uniqueItems unevaluatedItems \
    maxProperties minProperties required propertyNames additionalProperties dependencies properties patternProperties \
    dependentRequired dependentSchemas unevaluatedProperties";

/// The way through a schema to an error.
pub(super) struct Route<'a> {
    /// The value of the keyword that has failed; null if it is in another document.
    pub(super) keyword: &'a Json,
    /// For each keyword, its rank and that of the part that has failed.
    pub(super) order: Vec<(usize, usize)>,
    /// For each `then` and `else`, the lengths of `order` and of the instance's path there, and the keyword.
    pub(super) conditions: Vec<(usize, usize, String)>,
}

pub(super) fn route<'a>(
    error: &ValidationError<'_>,
    root: &'a Json,
    instance: &Value,
) -> Route<'a> {
    let mut route = Route {
        keyword: root,
        order: Vec::new(),
        conditions: Vec::new(),
    };
    let keys = pointer::split(error.instance_path().as_str());
    let mut steps = pointer::split(error.evaluation_path().as_str())
        .into_iter()
        .peekable();
    let (mut schema, mut depth) = (root, 0);
    while let Some(keyword) = steps.next() {
        schema = &schema[&keyword];
        let has_parts = match keyword.as_str() {
            "items" => steps
                .peek()
                .is_some_and(|next| next.parse::<usize>().is_ok()),
            "properties" | "patternProperties" | "dependencies" | "dependentSchemas" => true,
            other => ["allOf", "anyOf", "oneOf", "prefixItems"].contains(&other),
        };
        let mut part = None;
        if let Some(name) = steps.next_if(|_| has_parts) {
            part = schema.as_object().map_or(name.parse().ok(), |parts| {
                parts.keys().position(|key| *key == name)
            });
            schema = schema
                .get(&name)
                .unwrap_or(&schema[part.unwrap_or_default()]);
        }
        let enters_value = keyword.to_lowercase().ends_with("properties")
            || keyword.to_lowercase().ends_with("items");
        if enters_value && depth < keys.len() {
            let position = instance
                .at(&keys[..depth])
                .and_then(|parent| parent.position(&keys[depth]));
            part = part.filter(|_| keyword != "patternProperties").or(position);
            depth += 1;
        }
        let rank = KEYWORDS.split(' ').position(|known| known == keyword);
        route
            .order
            .push((rank.unwrap_or(usize::MAX), part.unwrap_or_default()));
        match keyword.as_str() {
            "$ref" => {
                schema = schema
                    .as_str()
                    .and_then(|target| root.pointer(target.strip_prefix('#')?))
                    .unwrap_or(&Json::Null)
            }
            "then" | "else" => route.conditions.push((route.order.len(), depth, keyword)),
            _ => {}
        }
    }
    Route {
        keyword: schema,
        ..route
    }
}
