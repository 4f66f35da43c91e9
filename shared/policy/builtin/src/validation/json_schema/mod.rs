//! A compiled JSON schema whose validation takes bounded work for any value.
//!
//! Validity is decided once per schema and sub-value. Listing errors costs more: a failed `anyOf`
//! or `oneOf` lists the errors of all its branches, and with a recursive schema their number
//! multiplies at each level of the value. Errors are therefore listed only when there cannot be
//! many.

mod analysis;
mod check;
mod error;
mod instance;
mod patterns;
mod schema;
mod set;
#[cfg(test)]
mod tests;

pub(crate) use schema::{BACKTRACKING_TIME_MAX, Options, Schema, options};
pub(crate) use set::SchemaSet;
