//! Keeps a condition that fails closed from taking two values as different only because their types are.

use super::evaluate::{Evaluator, at_position, cost};
use crate::{
    error::{EvalError, EvalErrorKind},
    value::Value,
};

impl Evaluator<'_> {
    /// Fails if two values are unequal, but may mean the same.
    pub(super) fn check_types(
        &mut self,
        at: usize,
        one: &Value,
        other: &Value,
    ) -> Result<(), EvalError> {
        if !self.fails_closed {
            return Ok(());
        }
        self.charge(at, cost(other))?;
        if !may_mean_same(one, other) || one == other {
            return Ok(());
        }
        Err(at_position(at)(EvalErrorKind::Undecidable(format!(
            "the condition compares the types {} and {}, which are never equal",
            one.type_name(),
            other.type_name()
        ))))
    }

    /// Does the same for the values that the method `name` compares.
    pub(super) fn check_method_types(
        &mut self,
        at: usize,
        name: &str,
        target: &Value,
        arguments: &[Value],
    ) -> Result<(), EvalError> {
        if !self.fails_closed {
            return Ok(());
        }
        match (name, target, arguments) {
            ("equals", _, [other]) => self.check_types(at, target, other),
            ("contains", Value::List(items), [wanted]) if !items.contains(wanted) => items
                .iter()
                .try_for_each(|item| self.check_types(at, item, wanted)),
            _ => Ok(()),
        }
    }
}

/// Returns `false` if the values differ even when a text is converted, and when any element stands for its list.
fn may_mean_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Null, _)
        | (_, Value::Null)
        | (Value::List(_), Value::List(_))
        | (Value::Map(_), Value::Map(_)) => one == other,
        (Value::List(items), value) | (value, Value::List(items)) => {
            items.iter().any(|item| may_mean_same(item, value))
        }
        (Value::Map(_), _) | (_, Value::Map(_)) => true,
        (Value::Bool(flag), value) | (value, Value::Bool(flag)) => value.to_bool() != Some(!*flag),
        (Value::Text(text), number) | (number, Value::Text(text)) if number.is_number() => text
            .trim()
            .parse::<f64>()
            .is_ok_and(|parsed| Value::Float(parsed) == *number),
        _ => one == other,
    }
}
