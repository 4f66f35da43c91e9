//! Errors of compiling and matching.

use crate::limits::SOURCE_BYTES_MAX;

/// A pattern compilation error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// It is too long.
    #[error("longer than {SOURCE_BYTES_MAX} bytes")]
    TooLong,
    /// The syntax is invalid or unsupported.
    #[error("{0}")]
    Invalid(String),
}

/// A backtracking search exceeded a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MatchLimitError {
    /// The text is too long for an expression that needs backtracking.
    #[error(
        "a text too long for a regular expression with lookaround, backreferences or possessive quantifiers"
    )]
    InputTooLong,
    /// There were too many attempts.
    #[error("backtracking of a regular expression")]
    Backtracking,
}
