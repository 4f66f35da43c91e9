//! The entry points of the crate.

use crate::{
    check, compile,
    error::{Invalid, SchemaError},
    schema::Schema,
};

impl Schema {
    /// Compiles a schema.
    ///
    /// # Errors
    /// The text is no schema, is too large, or says something that is not checked here.
    pub fn compile(text: &str) -> Result<Self, SchemaError> {
        compile::compile(text)
    }

    /// Checks a document.
    ///
    /// # Errors
    /// The first thing that is wrong with it.
    pub fn check(&self, document: &str) -> Result<(), Invalid> {
        check::check(self, document)
    }
}
