//! The `metadata` of an API's definition, which templates read.

use serde::Serialize;
use serde_json::Value;

use crate::slug;

/// One named value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Metadata {
    /// What templates call it.
    pub key: String,
    /// What people call it.
    pub name: String,
    /// Its value, or else its default value.
    pub value: String,
    /// Gravitee's name of its type, such as `STRING` or `URL`.
    pub format: String,
}

/// Returns the metadata of a definition: a list as in Gravitee, or a map of values. Nothing validates the field, so
/// whatever else it has is skipped.
#[must_use]
pub fn metadata(definition: &Value) -> Vec<Metadata> {
    let of_pair = |(key, value): (&String, &Value)| {
        Some(Metadata {
            key: key.clone(),
            name: key.clone(),
            value: text(value)?,
            format: "STRING".to_owned(),
        })
    };
    match &definition["metadata"] {
        Value::Array(entries) => entries.iter().filter_map(of_entry).collect(),
        Value::Object(values) => values.iter().filter_map(of_pair).collect(),
        _ => Vec::new(),
    }
}

fn of_entry(entry: &Value) -> Option<Metadata> {
    let field = |name: &str| text(&entry[name]).filter(|text| !text.is_empty());
    let key = field("key").or_else(|| Some(slug(&field("name")?)))?;
    Some(Metadata {
        name: field("name").unwrap_or_else(|| key.clone()),
        key,
        value: field("value")
            .or_else(|| field("defaultValue"))
            .unwrap_or_default(),
        format: field("format").map_or_else(|| "STRING".to_owned(), |format| format.to_uppercase()),
    })
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        _ => None,
    }
}
