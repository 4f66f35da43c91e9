//! XML Schema 1.0: a schema is compiled once, documents are checked in one pass.
//!
//! Nothing is fetched: document type declarations are refused, and a schema is one document. What a schema says that
//! is not checked here is refused by its name when the schema is compiled, so that a document that passes fits all of
//! it: `include`, `import`, `redefine`, notations, `block`, entity
//! types, regular expressions by Unicode block.
//!
//! Work is bounded by schema and document: nesting, sizes, steps of content models; regular expressions match in time
//! in proportion to the text.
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
mod program;
mod schema;
mod simple;
#[cfg(test)]
mod tests;
mod tree;

pub use error::{Invalid, SchemaError};
pub use schema::Schema;
