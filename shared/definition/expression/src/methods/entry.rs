//! One row of a method table.

use crate::{error::EvalErrorKind, value::Value};

/// Result of a method or operator. The evaluator adds the position to an error.
pub(crate) type ValueResult = Result<Value, EvalErrorKind>;

/// A method of one receiver type.
#[derive(Debug)]
pub(crate) struct MethodEntry<R: ?Sized> {
    pub(super) name: &'static str,
    pub(super) arguments: std::ops::RangeInclusive<usize>,
    pub(super) run: fn(&R, &[Value]) -> ValueResult,
}

pub(super) const fn entry<R: ?Sized>(
    name: &'static str,
    arguments: std::ops::RangeInclusive<usize>,
    run: fn(&R, &[Value]) -> ValueResult,
) -> MethodEntry<R> {
    MethodEntry {
        name,
        arguments,
        run,
    }
}
