//! Compares values.

use std::cmp::Ordering;

use tidegate_expression::Value;

use crate::{
    date::Date,
    error::RenderError,
    number::decimal,
    objects::{downcast, scalar},
};

pub(crate) fn equal(left: &Value, right: &Value) -> Result<bool, RenderError> {
    match (scalar(left), scalar(right)) {
        (Value::Text(left), Value::Text(right)) => Ok(left == right),
        (Value::Bool(left), Value::Bool(right)) => Ok(left == right),
        _ => order(left, right).map(Ordering::is_eq),
    }
}

/// Compares two numbers or two dates.
pub(crate) fn order(left: &Value, right: &Value) -> Result<Ordering, RenderError> {
    let instant = |value| downcast::<Date>(value).map(|date| date.epoch_ms);
    match (
        decimal(left).zip(decimal(right)),
        instant(left).zip(instant(right)),
    ) {
        (Some((left, right)), _) => Ok(left.cmp(&right)),
        (_, Some((left, right))) => Ok(left.cmp(&right)),
        _ => Err(RenderError::Type(format!(
            "cannot compare {} with {}",
            left.type_name(),
            right.type_name()
        ))),
    }
}
