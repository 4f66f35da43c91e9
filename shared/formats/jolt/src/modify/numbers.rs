//! Numeric functions. Numeric strings are accepted as numbers.

use std::borrow::Cow;
use std::cmp::Ordering;

use serde_json::{Number, Value};

use super::functions::{numeric, operands};

type Arguments<'a> = [Cow<'a, Value>];

/// Maximum number of decimal places of `divideAndRound`.
const DIGITS_MAX: u64 = 15;

fn double(value: &Value) -> Option<f64> {
    numeric(value)?.as_f64()
}

/// Truncates to an integer, as Java's `intValue` does.
fn integer(value: &Value) -> Option<i64> {
    let number = numeric(value)?;
    number.as_i64().or_else(|| {
        let number = number.as_f64()?;
        // A cast would saturate; return `None` for out-of-range values instead.
        let fits = number.abs() < 9.2e18;
        #[expect(
            clippy::cast_possible_truncation,
            reason = "the range is checked above"
        )]
        fits.then_some(number.trunc() as i64)
    })
}

fn from_double(number: f64) -> Option<Value> {
    Number::from_f64(number).map(Value::Number)
}

pub(super) fn to_integer(value: &Value) -> Option<Value> {
    integer(value).map(Value::from)
}

pub(super) fn to_double(value: &Value) -> Option<Value> {
    double(value).and_then(from_double)
}

pub(super) fn abs(value: &Value) -> Option<Value> {
    let number = numeric(value)?;
    match number.as_i64() {
        Some(integer) => integer.checked_abs().map(Value::from),
        None => from_double(number.as_f64()?.abs()),
    }
}

fn extreme(arguments: &Arguments<'_>, ordering: Ordering) -> Option<Value> {
    let numbers = operands(arguments).into_iter().filter_map(numeric);
    let best = numbers.reduce(|best, number| {
        let order = number.as_f64().partial_cmp(&best.as_f64());
        if order == Some(ordering) {
            number
        } else {
            best
        }
    });
    best.map(Value::Number)
}

pub(super) fn min(arguments: &Arguments<'_>) -> Option<Value> {
    extreme(arguments, Ordering::Less)
}

pub(super) fn max(arguments: &Arguments<'_>) -> Option<Value> {
    extreme(arguments, Ordering::Greater)
}

pub(super) fn average(arguments: &Arguments<'_>) -> Option<Value> {
    let numbers: Vec<f64> = operands(arguments).into_iter().filter_map(double).collect();
    #[expect(clippy::cast_precision_loss, reason = "no list has 2^53 elements")]
    let count = numbers.len() as f64;
    from_double(numbers.iter().sum::<f64>() / count)
}

pub(super) fn integer_sum(arguments: &Arguments<'_>) -> Option<Value> {
    let mut numbers = operands(arguments).into_iter().filter_map(integer);
    let sum = numbers.try_fold(0_i64, i64::checked_add);
    sum.map(Value::from)
}

pub(super) fn double_sum(arguments: &Arguments<'_>) -> Option<Value> {
    // `sum` of nothing is -0.0.
    let numbers = operands(arguments).into_iter().filter_map(double);
    from_double(numbers.fold(0.0, |sum, number| sum + number))
}

/// Returns the two operands of a subtraction or division, which may also be a list of two.
fn operand_pair<'a>(arguments: &'a Arguments<'_>) -> Option<(&'a Value, &'a Value)> {
    match operands(arguments).as_slice() {
        [left, right] => Some((left, right)),
        _ => None,
    }
}

pub(super) fn integer_subtract(arguments: &Arguments<'_>) -> Option<Value> {
    let (left, right) = operand_pair(arguments)?;
    integer(left)?.checked_sub(integer(right)?).map(Value::from)
}

pub(super) fn double_subtract(arguments: &Arguments<'_>) -> Option<Value> {
    let (left, right) = operand_pair(arguments)?;
    from_double(double(left)? - double(right)?)
}

pub(super) fn divide(arguments: &Arguments<'_>) -> Option<Value> {
    let (left, right) = operand_pair(arguments)?;
    from_double(double(left)? / double(right)?)
}

/// `divideAndRound(digits, left, right)`; halves are rounded away from zero.
pub(super) fn divide_and_round(arguments: &Arguments<'_>) -> Option<Value> {
    let (digits, numbers) = arguments.split_first()?;
    let digits = digits.as_u64().filter(|digits| *digits <= DIGITS_MAX)?;
    let (left, right) = operand_pair(numbers)?;
    let digits = u32::try_from(digits).ok()?;
    let scale = 10_f64.powi(i32::try_from(digits).ok()?);
    from_double((double(left)? / double(right)? * scale).round() / scale)
}
