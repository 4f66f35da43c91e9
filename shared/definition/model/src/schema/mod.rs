//! The schema of documents: each field with its type, default and description.
//!
//! A kind declares its objects with `object!`, beside its reader. The reader takes names, ranges and defaults from there, and so
//! do the notices about unknown fields, `tidegate schema`, `tidegate explain` and the manual's reference.

mod declare;
mod field;
mod read;

pub(crate) use declare::{TEXTS, choice, flag, integer, object, one_of};
pub use field::{DefaultValue, Field, Object, Registry, Shape};
