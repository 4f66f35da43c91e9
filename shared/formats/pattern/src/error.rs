//! Errors of compiling and matching.

use crate::limits::SOURCE_BYTES_MAX;

/// Why an expression cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// It is too long.
    #[error("longer than {SOURCE_BYTES_MAX} bytes")]
    TooLong,
    /// It is none, or means what no engine offers.
    #[error("{0}")]
    Invalid(String),
}

/// A search by backtracking went beyond its bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TooMuchWork {
    /// The text is too long for an expression that needs backtracking.
    #[error(
        "a text too long for a regular expression with lookaround, backreferences or possessive quantifiers"
    )]
    Text,
    /// There were too many attempts.
    #[error("backtracking of a regular expression")]
    Backtracks,
}
