//! `sort`: sorts fields by name, those starting with `~` first.

use serde_json::{Map, Value};

pub(crate) fn sort(value: Value) -> Value {
    match value {
        Value::Array(items) => Value::Array(items.into_iter().map(sort).collect()),
        Value::Object(fields) => {
            let mut fields: Vec<(String, Value)> = fields.into_iter().collect();
            fields.sort_by(|(left, _), (right, _)| {
                let rank = |key: &str| !key.starts_with('~');
                (rank(left), left).cmp(&(rank(right), right))
            });
            let sorted = fields.into_iter().map(|(key, value)| (key, sort(value)));
            Value::Object(sorted.collect::<Map<_, _>>())
        }
        scalar => scalar,
    }
}
