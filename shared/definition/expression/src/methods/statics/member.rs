//! One row of a table of static members.

use std::ops::RangeInclusive;

use crate::{methods::entry::ValueResult, scope::TimeAndRandom, value::Value};

/// A static method or constant.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Function {
    /// Depends on its arguments alone.
    Pure(fn(&[Value]) -> ValueResult),
    /// Reads time or randomness.
    TimeAndRandom(fn(&dyn TimeAndRandom) -> Value),
    /// Reads the time, and takes arguments such as a time zone.
    Clock(fn(&dyn TimeAndRandom, &[Value]) -> ValueResult),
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

pub(in crate::methods) const fn time_and_random(
    class: &'static str,
    member: &'static str,
    run: fn(&dyn TimeAndRandom) -> Value,
) -> Static {
    Static {
        class,
        member,
        arguments: Some(0..=0),
        function: Function::TimeAndRandom(run),
    }
}

pub(in crate::methods) const fn clock(
    class: &'static str,
    member: &'static str,
    arguments: RangeInclusive<usize>,
    run: fn(&dyn TimeAndRandom, &[Value]) -> ValueResult,
) -> Static {
    Static {
        class,
        member,
        arguments: Some(arguments),
        function: Function::Clock(run),
    }
}
