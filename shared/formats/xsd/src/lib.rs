//! XML Schema 1.0 validation: a schema is compiled once, and documents are validated in one pass.
//!
//! Nothing is fetched: DTDs are rejected, and a schema is a single document. Unsupported constructs
//! are rejected by name at compile time, so that a valid document satisfies the whole schema. These
//! are `include`, `import`, `redefine`, notations, `block`, entity types and Unicode block escapes
//! in patterns.
//!
//! Work is bounded by limits on nesting, sizes and content model steps. Patterns match in linear
//! time.
//!
//! Source: XML Schema Part 1 and Part 2, second edition; Namespaces in XML 1.0.

#![warn(missing_docs)]

mod api;
mod builtin;
mod check;
mod compile;
mod decimal;
#[cfg(test)]
mod differential;
mod error;
mod events;
mod identity;
mod instant;
mod keys;
mod limits;
mod name;
mod pattern;
mod schema;
#[cfg(test)]
mod tests;
mod tree;

pub use error::{DocumentError, SchemaError};
pub use schema::Schema;
