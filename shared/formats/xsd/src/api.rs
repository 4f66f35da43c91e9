//! The entry points of the crate.

use crate::{
    check, compile,
    error::{DocumentError, SchemaError},
    schema::Schema,
};

impl Schema {
    /// Compiles a schema.
    ///
    /// # Errors
    /// The text is not a schema, is too large, or uses an unsupported construct.
    pub fn compile(text: &str) -> Result<Self, SchemaError> {
        compile::compile(text)
    }

    /// Validates a document.
    ///
    /// # Errors
    /// Returns the first violation.
    pub fn check(&self, document: &str) -> Result<(), DocumentError> {
        check::check(self, document)
    }
}
