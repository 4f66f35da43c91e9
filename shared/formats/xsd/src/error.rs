//! Errors of compiling a schema and validating a document.

use std::fmt::Display;

use thiserror::Error;

/// A schema that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("byte {position}: {found}, expected {expected}")]
pub struct SchemaError {
    /// Bytes of the schema before the place.
    pub position: u64,
    /// What stands there.
    pub found: String,
    /// What could have stood there.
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

/// A document that is not what the schema asks for.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Invalid {
    /// It is not XML, has a document type declaration, or is nested too deep.
    #[error("byte {position}: {found}")]
    Malformed {
        /// Bytes of the document before the place.
        position: u64,
        /// What is wrong.
        found: String,
    },
    /// It is XML, but not of this schema.
    #[error("byte {position}: {found}")]
    Unfit {
        /// Bytes of the document before the place.
        position: u64,
        /// What is wrong; may show the beginning of a value.
        found: String,
    },
}
