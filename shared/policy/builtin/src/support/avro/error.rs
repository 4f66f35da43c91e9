//! Errors and size limits of Avro conversion.

use thiserror::Error;

/// Maximum nesting depth of a value.
pub(super) const DEPTH_MAX: usize = 100;
/// Maximum result size in bytes.
pub(super) const RESULT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Data that does not match its schema or exceeds a limit. Never includes the data.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub(crate) enum DataError {
    /// The binary data is truncated.
    #[error("the data is truncated")]
    Truncated,
    /// The binary data has trailing bytes.
    #[error("{0} trailing bytes after the value")]
    TrailingBytes(usize),
    /// A number, length or index that is invalid for its type.
    #[error("no {0}")]
    Invalid(&'static str),
    /// A JSON value of the wrong type.
    #[error("{path}: expected {expected}")]
    Expected {
        /// Path of the value, such as `items[0].id`; empty for the root.
        path: String,
        /// The type that the schema expects.
        expected: String,
    },
    /// Nested too deeply.
    #[error("nested more than {DEPTH_MAX} levels")]
    Depth,
    /// The result is too long, or choosing branches of unions takes too much work.
    #[error("more than {RESULT_BYTES_MAX} bytes or too much work")]
    Size,
}
