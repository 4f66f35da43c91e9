//! The error for a value of the wrong type.

use tidegate_expression::Value;

use crate::error::RenderError;

pub(crate) fn type_error(operation: impl std::fmt::Display, found: &Value) -> RenderError {
    RenderError::Type(format!(
        "{operation} is not supported for a {}",
        found.type_name()
    ))
}
