//! Errors of compiling a schema and validating a document.

use std::fmt::Display;

use thiserror::Error;

/// A schema compilation error.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("byte {position}: {found}, expected {expected}")]
pub struct SchemaError {
    /// Byte offset in the schema.
    pub position: u64,
    /// The offending input.
    pub found: String,
    /// Description of the expected input.
    pub expected: String,
}

impl SchemaError {
    pub(crate) fn new(position: u64, found: impl Display, expected: impl Into<String>) -> Self {
        Self {
            position,
            found: found.to_string(),
            expected: expected.into(),
        }
    }
}

/// A document validation error.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DocumentError {
    /// It is not XML, has a document type declaration, or is nested too deep.
    #[error("byte {position}: {found}")]
    Malformed {
        /// Byte offset in the document.
        position: u64,
        /// Description of the problem.
        found: String,
    },
    /// It is well-formed but violates the schema.
    #[error("byte {position}: {found}")]
    Invalid {
        /// Byte offset in the document.
        position: u64,
        /// The violation; may quote the start of a value.
        found: String,
    },
}
