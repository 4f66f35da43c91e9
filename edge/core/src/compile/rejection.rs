//! Why an object of a configuration is rejected.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tidegate_model::{ObjectKind, Violation};

/// A rejected object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectRejection {
    /// Kind of the object.
    pub kind: ObjectKind,
    /// ID of the object.
    pub id: String,
    /// Stable code: `invalid-definition`, `invalid-subscription`, `path-conflict`, `compile-panic`.
    pub code: &'static str,
    /// Path within the object; empty for the whole object.
    pub path: String,
    /// Error message for the user who deployed it.
    pub message: String,
}

/// Why an API cannot be served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct ApiRejection {
    /// Path in the definition.
    pub path: String,
    /// Description of the problem.
    pub message: String,
}

impl From<Violation> for ApiRejection {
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

impl From<Vec<Violation>> for ApiRejection {
    fn from(violations: Vec<Violation>) -> Self {
        let more = violations.len().saturating_sub(1);
        let first = violations.into_iter().next().map(Self::from);
        let mut rejected = first.unwrap_or_else(|| Self {
            path: String::new(),
            message: "invalid definition".to_owned(),
        });
        if more > 0 {
            rejected.message.push_str(&format!(" (and {more} more)"));
        }
        rejected
    }
}

/// Runs `compile` for one API, turning a panic into a rejection of that API.
///
/// # Errors
/// `compile` fails or panics.
pub fn catch_panic<T>(
    compile: impl FnOnce() -> Result<T, ApiRejection>,
) -> Result<T, ApiRejection> {
    catch_unwind(AssertUnwindSafe(compile)).unwrap_or_else(|_panic| {
        Err(ApiRejection {
            path: String::new(),
            message: "the compiler failed on this definition".to_owned(),
        })
    })
}

/// Rejects an API because of `error` at `path` in its definition.
pub fn rejection(path: &str, error: &dyn std::fmt::Display) -> ApiRejection {
    ApiRejection {
        path: path.to_owned(),
        message: error.to_string(),
    }
}
