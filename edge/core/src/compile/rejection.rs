//! Why an object of a configuration is rejected.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tidegate_model::{ObjectKind, Violation};

/// An object that could not be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectRefusal {
    /// Kind of the object.
    pub kind: ObjectKind,
    /// Id of the object.
    pub id: String,
    /// Stable code: `invalid-definition`, `invalid-subscription`, `path-conflict`, `compile-panic`.
    pub code: &'static str,
    /// Place in the object; empty for the whole.
    pub path: String,
    /// What is wrong, for the person who deployed it.
    pub message: String,
}

/// Why an API cannot be served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct RefusedApi {
    /// Place in the definition.
    pub path: String,
    /// What is wrong.
    pub message: String,
}

impl From<Violation> for RefusedApi {
    fn from(violation: Violation) -> Self {
        let Violation {
            path,
            value,
            expected,
            ..
        } = violation;
        Self {
            path,
            message: format!("found {value}, expected {expected}"),
        }
    }
}

impl From<Vec<Violation>> for RefusedApi {
    fn from(violations: Vec<Violation>) -> Self {
        let more = violations.len().saturating_sub(1);
        let first = violations.into_iter().next().map(Self::from);
        let mut refused = first.unwrap_or_else(|| Self {
            path: String::new(),
            message: "invalid definition".to_owned(),
        });
        if more > 0 {
            refused.message.push_str(&format!(" (and {more} more)"));
        }
        refused
    }
}

/// Compiles one API with `compile`. One that a part of the compiler gives in to is refused, and does no other harm.
///
/// # Errors
/// As `compile`, and if that panics.
pub fn contained<T>(compile: impl FnOnce() -> Result<T, RefusedApi>) -> Result<T, RefusedApi> {
    catch_unwind(AssertUnwindSafe(compile)).unwrap_or_else(|_panic| {
        Err(RefusedApi {
            path: String::new(),
            message: "the compiler failed on this definition".to_owned(),
        })
    })
}

/// Rejects an API because of `error` at `path` in its definition.
pub fn refusal(path: &str, error: &dyn std::fmt::Display) -> RefusedApi {
    RefusedApi {
        path: path.to_owned(),
        message: error.to_string(),
    }
}
