//! The order of values.

use std::cmp::Ordering;

use super::decimals;
use crate::{error::EvalErrorKind, value::Value};

/// Compares two numbers, two strings or two booleans. Null sorts first.
pub(crate) fn compare(left: &Value, right: &Value) -> Result<Ordering, EvalErrorKind> {
    let type_error = || EvalErrorKind::WrongType {
        operation: "comparison".to_owned(),
        found: format!("{} and {}", left.type_name(), right.type_name()),
    };
    match (left, right) {
        (Value::Null, Value::Null) => Ok(Ordering::Equal),
        (Value::Null, _) => Ok(Ordering::Less),
        (_, Value::Null) => Ok(Ordering::Greater),
        (Value::Integer(left), Value::Integer(right)) => Ok(left.cmp(right)),
        (Value::Text(left), Value::Text(right)) => Ok(left.cmp(right)),
        (Value::Bool(left), Value::Bool(right)) => Ok(left.cmp(right)),
        (Value::Integer(_) | Value::Float(_), Value::Integer(_) | Value::Float(_)) => left
            .to_f64()
            .zip(right.to_f64())
            .map(|(left, right)| {
                left.partial_cmp(&right)
                    .unwrap_or_else(|| left.total_cmp(&right))
            })
            .ok_or_else(type_error),
        (Value::Object(one), Value::Object(other)) => one.compare(&**other).ok_or_else(type_error),
        _ => decimals::compare(left, right).ok_or_else(type_error),
    }
}
