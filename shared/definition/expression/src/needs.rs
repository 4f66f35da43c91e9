//! What a compiled expression reads and how long it may take, found at compile time.

use std::ops::{BitOr, BitOrAssign};

/// Bodies that must be buffered before evaluation, and how long that may take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The request body is read.
    pub request_content: bool,
    /// The response body is read.
    pub response_content: bool,
    /// How long the expressions may take.
    pub evaluation: Evaluation,
}

/// How long evaluating may take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Evaluation {
    /// No time worth mentioning: no body and no attribute is read.
    #[default]
    Instant,
    /// Linear time in the length of the bodies and attributes that are read.
    Linear,
    /// Perhaps much longer, however short these are, as with `#xpath` and regular expressions that backtrack.
    Searching,
}

impl Needs {
    /// Nothing is needed.
    pub const NONE: Self = Self {
        request_content: false,
        response_content: false,
        evaluation: Evaluation::Instant,
    };

    /// The same bodies, for steps that see to the time of evaluation themselves.
    #[must_use]
    pub fn without_evaluation(self) -> Self {
        Self {
            evaluation: Evaluation::Instant,
            ..self
        }
    }
}

impl BitOr for Needs {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self {
            request_content: self.request_content || other.request_content,
            response_content: self.response_content || other.response_content,
            evaluation: self.evaluation.max(other.evaluation),
        }
    }
}

impl BitOrAssign for Needs {
    fn bitor_assign(&mut self, other: Self) {
        *self = *self | other;
    }
}
