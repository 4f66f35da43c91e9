//! Compiled expressions. Everything that does not depend on the request is resolved at compile
//! time.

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
mod secrets;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use compiled::Program;
pub(crate) use evaluate::Evaluator;
pub use secrets::SecretUse;
