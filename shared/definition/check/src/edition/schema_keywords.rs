//! Finds the keywords of a JSON Schema that no draft and no version of OpenAPI has. A validator ignores them.

use serde_json::Value;
use tidegate_model::{
    SourceDocument, Violation, api::IMPORTED_SCHEMA_START, lenient::Lenient as _, nearest,
    outline::Part, validate::find_strings,
};

use crate::limits::VIOLATIONS_MAX;

/// The keywords whose value is a schema, or a list of schemas.
const WITH_SCHEMAS: &str = "additionalItems additionalProperties allOf anyOf contains contentSchema else if items not oneOf \
    prefixItems propertyNames then unevaluatedItems unevaluatedProperties";
/// The keywords whose value has a schema for each name.
const WITH_NAMED_SCHEMAS: &str =
    "$defs definitions dependencies dependentSchemas patternProperties properties";
const OTHERS: &str = "$anchor $comment $dynamicAnchor $dynamicRef $id $recursiveAnchor $recursiveRef $ref $schema $vocabulary \
    const contentEncoding contentMediaType default dependentRequired deprecated description discriminator enum example examples \
    exclusiveMaximum exclusiveMinimum externalDocs format id maxContains maxItems maxLength maxProperties maximum minContains \
    minItems minLength minProperties minimum multipleOf nullable pattern readOnly required title type uniqueItems writeOnly xml";

/// Lists the first unknown keyword of each `json-validation` step. A schema that `import` has copied may have any.
pub(super) fn violations(document: &SourceDocument) -> Vec<Violation> {
    let canonical = match document {
        SourceDocument::Api(api) => &api.canonical,
        SourceDocument::Asset(asset) => &asset.canonical,
        _ => return Vec::new(),
    };
    let texts = find_strings(canonical, |text| {
        text.trim_start().starts_with('{') && !text.starts_with(IMPORTED_SCHEMA_START)
    });
    let violation = |(path, text): (String, &str)| {
        let step = path.strip_suffix(".configuration.schema")?;
        let pointer = format!("/{}", step.replace(['.', '['], "/").replace(']', ""));
        let step = Part::of_field(canonical.pointer(&pointer));
        if step.policy != Some("json-validation") || !step.is_enabled() {
            return None;
        }
        let schema: Value = serde_json::from_str(text).ok()?;
        let (name, value) = unknown_keyword(&schema, text)?;
        Some(Violation::new(
            path,
            format!("the unknown keyword {name:?}"),
            spelling(name, value),
        ))
    };
    texts
        .into_iter()
        .filter_map(violation)
        .take(VIOLATIONS_MAX)
        .collect()
}

/// `text` is the whole schema, whose references can lead into any member.
fn unknown_keyword<'s>(schema: &'s Value, text: &str) -> Option<(&'s str, &'s Value)> {
    if let Value::Array(items) = schema {
        return items.iter().find_map(|item| unknown_keyword(item, text));
    }
    schema.as_object()?.iter().find_map(|(name, value)| {
        let is_in = |keywords: &str| keywords.split(' ').any(|keyword| keyword == name);
        let is_referenced = || {
            ['/', '"']
                .iter()
                .any(|end| text.contains(&format!("\"#/{name}{end}")))
        };
        if is_in(WITH_SCHEMAS) {
            unknown_keyword(value, text)
        } else if is_in(WITH_NAMED_SCHEMAS) {
            value
                .as_object()?
                .values()
                .find_map(|named| unknown_keyword(named, text))
        } else if is_in(OTHERS) || name.starts_with("x-") || is_referenced() {
            None
        } else {
            Some((name.as_str(), value))
        }
    })
}

fn spelling(name: &str, value: &Value) -> String {
    let known = [OTHERS, WITH_NAMED_SCHEMAS, WITH_SCHEMAS]
        .into_iter()
        .flat_map(str::split_whitespace);
    let choices = [
        nearest(name, known).map(|keyword| format!("`{keyword}`")),
        value
            .is_object()
            .then(|| format!("`{name}` inside `properties`")),
        Some(format!("`x-{name}` for a note")),
    ];
    choices
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join(", or ")
}
