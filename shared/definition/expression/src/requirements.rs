//! Compile-time analysis of which bodies an expression reads and what it costs to evaluate.

use std::ops::{BitOr, BitOrAssign};

/// The bodies that must be buffered before evaluation, and the evaluation cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Requirements {
    /// The request body is read.
    pub request_content: bool,
    /// The response body is read.
    pub response_content: bool,
    /// Worst-case cost of the expressions.
    pub cost: EvalCost,
}

/// Worst-case evaluation cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum EvalCost {
    /// Negligible: no body or attribute is read.
    #[default]
    Negligible,
    /// Linear time in the length of the bodies and attributes that are read.
    Linear,
    /// Potentially much worse than linear, even on short input, as with `#xpath` and backtracking
    /// regular expressions.
    Superlinear,
}

impl Requirements {
    /// Nothing is needed.
    pub const NONE: Self = Self {
        request_content: false,
        response_content: false,
        cost: EvalCost::Negligible,
    };

    /// Returns the same body requirements without the cost, for steps that manage evaluation time
    /// themselves.
    #[must_use]
    pub fn without_cost(self) -> Self {
        Self {
            cost: EvalCost::Negligible,
            ..self
        }
    }
}

impl BitOr for Requirements {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self {
            request_content: self.request_content || other.request_content,
            response_content: self.response_content || other.response_content,
            cost: self.cost.max(other.cost),
        }
    }
}

impl BitOrAssign for Requirements {
    fn bitor_assign(&mut self, other: Self) {
        *self = *self | other;
    }
}
