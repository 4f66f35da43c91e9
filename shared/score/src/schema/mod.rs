//! JSON Schema validation whose errors are at the places where Spectral reports them.

mod errors;
mod instance;
mod order;
mod prepare;
mod report;
pub(crate) mod standard;
mod validator;

pub(crate) use errors::SchemaError;
pub(crate) use prepare::{Dialect, Reading};
pub(crate) use report::{report, without_redundant};
pub(crate) use validator::{RuleSchema, ValidatorCache};
