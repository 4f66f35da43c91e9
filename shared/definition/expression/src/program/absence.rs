//! Recognises results that are made from missing data, such as the text `null-eu` of `null + '-eu'`, and decides what
//! conditions make of such data.

use crate::{
    error::EvalErrorKind, methods::ValueResult, scope::MissingValues, syntax::BinaryOp,
    value::Value,
};

/// How the names of the methods that return a boolean begin.
const TEST_PREFIXES: [&str; 11] = [
    "after",
    "before",
    "booleanValue",
    "contains",
    "contentEquals",
    "endsWith",
    "equals",
    "is",
    "matches",
    "regionMatches",
    "startsWith",
];

impl MissingValues {
    pub(super) fn are_accepted(self) -> bool {
        self != Self::Fail
    }

    /// Returns the result of a test of a missing value, which is `holds` unless it is unknown.
    pub(super) fn test(self, holds: bool) -> Result<bool, EvalErrorKind> {
        match self {
            Self::TestsAreFalse => Ok(holds),
            Self::Fail | Self::TestsAreUnknown => Err(EvalErrorKind::NullTarget {
                what: "a test".to_owned(),
            }),
        }
    }

    /// Turns the failure to read a property or an element that does not exist into null, if that is accepted.
    pub(super) fn accessed(self, result: ValueResult) -> ValueResult {
        match result {
            Err(EvalErrorKind::NullTarget { .. } | EvalErrorKind::OutOfRange { .. })
                if self.are_accepted() =>
            {
                Ok(Value::Null)
            }
            other => other,
        }
    }

    /// Returns the result of the method `name` if its target or an argument is missing.
    pub(super) fn method(self, name: &str) -> ValueResult {
        if !self.are_accepted() {
            let what = format!("method '{name}'");
            Err(EvalErrorKind::NullTarget { what })
        } else if TEST_PREFIXES.iter().any(|prefix| name.starts_with(*prefix)) {
            self.test(false).map(Value::from)
        } else {
            Ok(Value::Null)
        }
    }

    /// Returns what replaces the `result` of a function of which an argument is missing. A function may test its only
    /// argument for null, or choose another argument as a default.
    pub(super) fn function(self, arguments: &[Value], result: ValueResult) -> ValueResult {
        match result {
            Ok(Value::Bool(_)) if arguments.len() > 1 => self.test(false).map(Value::from),
            Ok(value) if matches!(value, Value::Bool(_)) || arguments.contains(&value) => Ok(value),
            Ok(_) | Err(_) => Ok(Value::Null),
        }
    }

    /// Returns the result of an operator of which an operand is missing.
    pub(super) fn operator(self, op: BinaryOp) -> ValueResult {
        match op {
            BinaryOp::Add
            | BinaryOp::Subtract
            | BinaryOp::Multiply
            | BinaryOp::Divide
            | BinaryOp::Remainder
            | BinaryOp::Power => Ok(Value::Null),
            _ => self.test(op == BinaryOp::NotEqual).map(Value::from),
        }
    }
}

/// Returns whether the value is null or has a null element, or is the empty result of a search or of unreadable JSON.
pub(crate) fn is_missing(value: &Value) -> bool {
    match value {
        Value::List(items) => items.is_empty() || items.iter().any(Value::is_null),
        Value::Map(map) => map.is_empty(),
        other => other.is_null(),
    }
}

/// Returns whether a function has converted a missing argument, and has neither tested it nor chosen a default.
pub(super) fn in_function(arguments: &[Value], result: &Value) -> bool {
    !matches!(result, Value::Bool(_))
        && arguments.iter().any(is_missing)
        && !arguments.contains(result)
}

/// The same for the method `name`.
pub(super) fn in_method(name: &str, target: &Value, arguments: &[Value], result: &Value) -> bool {
    match name {
        "toString" | "hashCode" => is_missing(target),
        "getOrDefault" => false,
        _ => in_function(arguments, result),
    }
}
