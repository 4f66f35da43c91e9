//! Compilation and transformation errors.

use thiserror::Error;

/// A specification that cannot be compiled.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("{path}: found {found}, expected {expected}")]
pub struct CompileError {
    /// Path in the specification, such as `[0].spec.user.*`.
    pub path: String,
    /// The offending input.
    pub found: String,
    /// Description of the expected input.
    pub expected: String,
}

impl CompileError {
    pub(crate) fn new(
        path: impl Into<String>,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            path: path.into(),
            found: found.into(),
            expected: expected.into(),
        }
    }
}

/// A document that could not be transformed.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub enum TransformError {
    /// The transformation exceeds [`crate::limits::WORK_MAX`].
    #[error("the transformation takes too much work")]
    Work,
    /// A document is nested deeper than [`crate::limits::DEPTH_MAX`].
    #[error("the document is nested too deep")]
    Depth,
    /// An array index exceeds [`crate::limits::INDEX_MAX`].
    #[error("a position in an array is too high")]
    Index,
    /// `default` was applied to an array, but its specification names fields.
    #[error("the specification of default cannot handle an array")]
    DefaultOfArray,
}
