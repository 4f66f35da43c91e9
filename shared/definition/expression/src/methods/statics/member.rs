//! One row of a table of static members.

use std::ops::RangeInclusive;

use crate::methods::entry::ValueResult;
use crate::scope::Ambient;
use crate::value::Value;

/// A static method or constant.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Function {
    /// Depends on its arguments alone.
    Pure(fn(&[Value]) -> ValueResult),
    /// Reads time or randomness.
    Ambient(fn(&dyn Ambient) -> Value),
    /// Reads the time, and takes arguments such as a time zone.
    Clock(fn(&dyn Ambient, &[Value]) -> ValueResult),
}

/// A static member of a class.
pub(crate) struct Static {
    pub(super) class: &'static str,
    pub(super) member: &'static str,
    /// Argument counts, or `None` for a constant.
    pub(super) arguments: Option<RangeInclusive<usize>>,
    pub(super) function: Function,
}

pub(in crate::methods) const fn pure(
    class: &'static str,
    member: &'static str,
    arguments: RangeInclusive<usize>,
    run: fn(&[Value]) -> ValueResult,
) -> Static {
    Static {
        class,
        member,
        arguments: Some(arguments),
        function: Function::Pure(run),
    }
}

pub(in crate::methods) const fn constant(
    class: &'static str,
    member: &'static str,
    run: fn(&[Value]) -> ValueResult,
) -> Static {
    Static {
        class,
        member,
        arguments: None,
        function: Function::Pure(run),
    }
}

pub(in crate::methods) const fn ambient(
    class: &'static str,
    member: &'static str,
    run: fn(&dyn Ambient) -> Value,
) -> Static {
    Static {
        class,
        member,
        arguments: Some(0..=0),
        function: Function::Ambient(run),
    }
}

pub(in crate::methods) const fn clock(
    class: &'static str,
    member: &'static str,
    arguments: RangeInclusive<usize>,
    run: fn(&dyn Ambient, &[Value]) -> ValueResult,
) -> Static {
    Static {
        class,
        member,
        arguments: Some(arguments),
        function: Function::Clock(run),
    }
}
