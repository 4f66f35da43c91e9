//! Compiled expressions: what is known before the request is resolved once, here.

mod access;
mod compile;
mod compiled;
mod evaluate;
mod fold;
#[cfg(test)]
mod java_tests;
mod lint;
mod node;
mod operators;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use compiled::Program;
pub(crate) use evaluate::Machine;
pub(crate) use operators::compare;
