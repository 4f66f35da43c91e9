//! Text diffs of documents.

use serde_json::{Map, Value};
use tidegate_model::{Kind, document};

use crate::masks::masked_versions;

/// Unchanged lines around each change of a text diff.
const CONTEXT_LINES: usize = 3;

/// Like [`unified_diff`], for documents that may have secrets. It only shows whether one has changed.
pub fn masked_diff(kind: Kind, from: &Value, to: &Value, from_name: &str, to_name: &str) -> String {
    if from == to {
        return String::new();
    }
    let (from, to) = masked_versions(kind, from, to);
    let diff = unified_diff(&from, &to, from_name, to_name);
    if diff.is_empty() {
        // Secrets have changed places with their list items.
        return format!("--- {from_name}\n+++ {to_name}\n# only secrets differ\n");
    }
    diff
}

/// Returns a unified diff of two documents; empty if they are equal.
pub fn unified_diff(from: &Value, to: &Value, from_name: &str, to_name: &str) -> String {
    if from == to {
        return String::new();
    }
    let yaml = |value: &Value| match value {
        // No previous version: every line is new.
        Value::Null => String::new(),
        value => document::to_yaml(value),
    };
    let (from, to) = (yaml(from), yaml(&in_order_of(from, to)));
    similar::TextDiff::from_lines(&from, &to)
        .unified_diff()
        .context_radius(CONTEXT_LINES)
        .header(from_name, to_name)
        .to_string()
}

/// Reorders the fields of `value` to match `like`, so that order alone is not a difference.
fn in_order_of(like: &Value, value: &Value) -> Value {
    match (like, value) {
        (Value::Object(like), Value::Object(value)) => {
            let shared = like.iter().filter_map(|(name, before)| {
                let after = value.get(name)?;
                Some((name.clone(), in_order_of(before, after)))
            });
            let mut ordered: Map<String, Value> = shared.collect();
            for (name, new) in value {
                ordered.entry(name).or_insert_with(|| new.clone());
            }
            Value::Object(ordered)
        }
        (Value::Array(like), Value::Array(value)) => {
            let items = value
                .iter()
                .enumerate()
                .map(|(index, item)| in_order_of(like.get(index).unwrap_or(&Value::Null), item));
            items.collect()
        }
        (_, value) => value.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn diff_ignores_field_order() {
        let from = json!({"name": "a", "flows": [{"x": 1, "y": 2}], "id": "i"});
        let to = json!({"id": "i", "flows": [{"y": 2, "x": 3}], "name": "a"});
        let text = unified_diff(&from, &to, "one", "two");
        let changed = |sign: char| {
            let lines = text
                .lines()
                .skip(2)
                .filter(move |line| line.starts_with(sign));
            lines.map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!((changed('-').len(), changed('+').len()), (1, 1), "{text}");
        let new = unified_diff(&Value::Null, &to, "stored", "two");
        assert!(!new.contains("null"), "{new}");
    }
}
