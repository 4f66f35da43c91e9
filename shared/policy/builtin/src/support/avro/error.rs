//! Errors and size limits of Avro conversion.

use thiserror::Error;

/// Deepest nesting of a value.
pub(super) const DEPTH_MAX: usize = 100;
/// Longest result, in bytes.
pub(super) const RESULT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Data that does not fit its schema, or a limit. Says nothing of the data itself.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub(crate) enum DataError {
    /// The binary form ends too early.
    #[error("the data ends within a value")]
    CutOff,
    /// The binary form goes on behind the value.
    #[error("{0} bytes behind the value")]
    Rest(usize),
    /// A number, length or index that its type does not have.
    #[error("no {0}")]
    Invalid(&'static str),
    /// A JSON value of another type than the schema asks for.
    #[error("{place}: expected {expected}")]
    Expected {
        /// Where, such as `items[0].id`; empty for the whole.
        place: String,
        /// What the schema asks for.
        expected: String,
    },
    /// Nested too deeply.
    #[error("nested more than {DEPTH_MAX} levels")]
    Depth,
    /// The result is too long, or choosing branches of unions takes too much work.
    #[error("more than {RESULT_BYTES_MAX} bytes or too much work")]
    Size,
}
