//! A compiled JSON schema whose checks take bounded work, whatever value they are given.
//!
//! Whether a value fits is decided once for each schema and each part of the value. To say what does not fit is another
//! matter: a failed `anyOf` or `oneOf` lists the faults of all its branches, and where a schema contains itself, their
//! number multiplies with each level of the value. So faults are listed only where there cannot be many.

mod check;
mod error;
mod patterns;
mod reach;
mod schema;
mod set;
#[cfg(test)]
mod tests;

pub(crate) use schema::{BACKTRACKING_TIME_MAX, Schema};
pub(crate) use set::SchemaSet;
