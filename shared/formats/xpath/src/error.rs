//! Compilation and transformation errors.

use thiserror::Error;

/// An invalid stylesheet, or one that uses an unsupported construct.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("{location}: {reason}")]
pub struct CompileError {
    /// The construct, such as `xsl:template` or `@select of xsl:value-of`; `stylesheet` for the whole.
    pub location: String,
    /// Description of the problem.
    pub reason: String,
}

impl CompileError {
    /// Creates the error of a construct.
    pub fn new(location: impl Into<String>, reason: impl Into<String>) -> Self {
        Self {
            location: location.into(),
            reason: reason.into(),
        }
    }
}

/// A transformation error.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum TransformError {
    /// The source is not well-formed XML.
    #[error("the source is not valid XML: {0}")]
    Source(String),
    /// A runtime error in the stylesheet.
    #[error("{0}")]
    Dynamic(String),
    /// `xsl:message` with `terminate="yes"`.
    #[error("the stylesheet terminated with the message {0:?}")]
    Terminated(String),
    /// A limit was reached.
    #[error("limit reached: {0}")]
    Limit(&'static str),
}

pub(crate) type TransformResult<T> = Result<T, TransformError>;
