//! Compilation and evaluation errors. Positions are byte offsets into the source text.

use thiserror::Error;
use tidegate_secret::MASK;

/// An expression compilation error.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("at position {position}: found {found}, expected {expected}")]
pub struct CompileError {
    /// Byte offset into the template text.
    pub position: usize,
    /// The offending input, truncated.
    pub found: String,
    /// Description of the expected input.
    pub expected: String,
}

impl CompileError {
    pub(crate) fn new(
        position: usize,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            position,
            found: truncate(found.into()),
            expected: expected.into(),
        }
    }
}

/// An expression evaluation error.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("at position {position}: {kind}")]
pub struct EvalError {
    /// Byte offset into the template text.
    pub position: usize,
    /// The cause.
    pub kind: EvalErrorKind,
}

/// Why an evaluation failed.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum EvalErrorKind {
    /// A property, index or method of null.
    #[error("{what} of null")]
    NullTarget {
        /// The access that was attempted.
        what: String,
    },
    /// An operand has a type that the operation does not accept.
    #[error("{operation} does not take {found}")]
    WrongType {
        /// The operator, method or function.
        operation: String,
        /// Names of the operand types.
        found: String,
    },
    /// A property that the value does not have.
    #[error("no property '{name}' on {target}")]
    NoProperty {
        /// The property name.
        name: String,
        /// Type of the value, or the variable.
        target: String,
    },
    /// An index outside of a list or string.
    #[error("index {index} out of range, length {length}")]
    OutOfRange {
        /// The index.
        index: i64,
        /// Length of the list or text.
        length: usize,
    },
    /// A string cannot be parsed as the required type.
    #[error("{text:?} is not {expected}")]
    Unparsable {
        /// The string, truncated.
        text: String,
        /// The expected format.
        expected: String,
    },
    /// A character set, time zone or format that Java has and Tidegate does not.
    #[error("{text:?} is not {expected}")]
    Unsupported {
        /// The name or format, truncated.
        text: String,
        /// The supported alternatives.
        expected: &'static str,
    },
    /// Division by zero, or a result outside of 64 bits.
    #[error("arithmetic: {0}")]
    Arithmetic(&'static str),
    /// A limit of the evaluator was reached.
    #[error("limit reached: {0}")]
    Limit(&'static str),
    /// A method of an object failed.
    #[error("{0}")]
    Method(String),
    /// A condition that [fails closed](crate::Condition::fails_closed) cannot interpret a value.
    #[error("{0}")]
    Undecidable(String),
    /// `#secrets.get` has no value.
    #[error("secret: {0}")]
    Secret(String),
}

impl EvalErrorKind {
    /// Removes the values that the error quotes.
    pub(crate) fn remove_values(&mut self) {
        match self {
            Self::Unparsable { text, expected } => {
                MASK.clone_into(text);
                // The parser's own message follows in parentheses, and may quote the value as well.
                expected.truncate(expected.find(" (").unwrap_or(expected.len()));
            }
            Self::Unsupported { text, .. } | Self::NoProperty { name: text, .. } => {
                MASK.clone_into(text);
            }
            Self::Method(message) => "a method rejected its arguments".clone_into(message),
            _ => {}
        }
    }

    pub(crate) fn unsupported(text: &str, expected: &'static str) -> Self {
        Self::Unsupported {
            text: truncate(text.to_owned()),
            expected,
        }
    }
}

impl EvalError {
    /// Returns `true` if evaluation failed because a value is absent rather than invalid.
    #[must_use]
    pub fn is_missing_value(&self) -> bool {
        matches!(
            self.kind,
            EvalErrorKind::NullTarget { .. }
                | EvalErrorKind::NoProperty { .. }
                | EvalErrorKind::OutOfRange { .. }
        ) || matches!(&self.kind, EvalErrorKind::WrongType { found, .. } if found.split(" and ").any(|name| name == "null"))
    }

    /// Returns `true` if the condition might hold for what the value means.
    #[must_use]
    pub fn is_undecidable(&self) -> bool {
        matches!(self.kind, EvalErrorKind::Undecidable(_))
    }

    pub(crate) fn is_use_of_null(&self) -> bool {
        matches!(self.kind, EvalErrorKind::NullTarget { .. })
    }

    /// Returns `true` if `#secrets.get` had no value.
    #[must_use]
    pub fn is_missing_secret(&self) -> bool {
        matches!(self.kind, EvalErrorKind::Secret(_))
    }

    /// Describes the error without the values it quotes, which may be credentials or parts of a body.
    #[must_use]
    pub fn redacted(&self) -> String {
        let position = self.position;
        match &self.kind {
            EvalErrorKind::Unparsable { expected, .. } => {
                // The parser's own message follows in parentheses, and may quote the value as well.
                let expected = expected.split(" (").next().unwrap_or_default();
                format!("at position {position}: a value is not {expected}")
            }
            EvalErrorKind::Unsupported { expected, .. } => {
                format!("at position {position}: a value is not {expected}")
            }
            EvalErrorKind::Method(_) => {
                format!("at position {position}: a method rejected its arguments")
            }
            _ => self.to_string(),
        }
    }
}

impl From<tidegate_pattern::MatchLimitError> for EvalErrorKind {
    fn from(error: tidegate_pattern::MatchLimitError) -> Self {
        Self::Limit(match error {
            tidegate_pattern::MatchLimitError::InputTooLong => {
                "length of text for a regular expression with lookaround or backreferences"
            }
            tidegate_pattern::MatchLimitError::Backtracking => {
                "backtracking of a regular expression"
            }
        })
    }
}

/// Maximum length of input quoted in an error: enough to recognise it, short enough for a log line.
const QUOTED_CHARS_MAX: usize = 60;

pub(crate) fn truncate(text: String) -> String {
    if text.chars().nth(QUOTED_CHARS_MAX).is_none() {
        return text;
    }
    let mut short: String = text.chars().take(QUOTED_CHARS_MAX).collect();
    short.push('…');
    short
}
