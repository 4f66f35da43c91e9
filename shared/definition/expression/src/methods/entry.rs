//! One row of a method table.

use crate::error::EvalErrorKind;
use crate::value::Value;

/// What a method or operator gives; the evaluator adds the place to a failure.
pub(crate) type Outcome = Result<Value, EvalErrorKind>;

/// A method of one receiver type.
#[derive(Debug)]
pub(crate) struct Entry<R: ?Sized> {
    pub(super) name: &'static str,
    pub(super) arguments: std::ops::RangeInclusive<usize>,
    pub(super) run: fn(&R, &[Value]) -> Outcome,
}

pub(super) const fn entry<R: ?Sized>(
    name: &'static str,
    arguments: std::ops::RangeInclusive<usize>,
    run: fn(&R, &[Value]) -> Outcome,
) -> Entry<R> {
    Entry {
        name,
        arguments,
        run,
    }
}
