//! Explains JSON Schema errors by the field that is wrong and the values it may have.
//!
//! A validator reports a failed `anyOf` or `oneOf` as a whole. This crate finds the alternative that the value was meant to
//! be and reports its errors, or lists what all alternatives allow.

#![warn(missing_docs)]

mod cause;
mod explain;
mod keyword;
#[cfg(test)]
mod tests;

pub use cause::{Cause, Problem};
pub use explain::{explain, is_union};
