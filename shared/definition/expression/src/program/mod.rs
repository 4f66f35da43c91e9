//! Compiled expressions. Everything that does not depend on the request is resolved at compile
//! time.

mod absence;
mod access;
mod audience;
#[cfg(test)]
mod claim_tests;
mod compile;
mod compiled;
mod date_claims;
mod documents;
mod evaluate;
mod fold;
#[cfg(test)]
mod java_tests;
mod lint;
mod mixed_types;
mod no_scope;
mod node;
mod operands;
mod operators;
mod secrets;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use absence::is_missing;
pub(crate) use compiled::Program;
pub(crate) use evaluate::Evaluator;
pub(crate) use operands::{Operand, Origin, Production};
pub use secrets::SecretUse;
