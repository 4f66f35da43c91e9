//! A schema violation and its location.

use jsonschema::ValidationError;
use tidegate_schema_errors::{explain, is_union};

/// A validation error. It omits the value, which may be large or secret.
#[derive(Debug)]
pub(crate) struct SchemaViolation {
    /// Where in the value, as a JSON pointer.
    pub(crate) at: String,
    pub(crate) reason: String,
}

impl SchemaViolation {
    pub(super) fn from_error(error: &ValidationError<'_>) -> Vec<Self> {
        if !is_union(error) {
            let at = error.instance_path().as_str().to_owned();
            let reason = error.masked().to_string();
            return vec![Self { at, reason }];
        }
        let causes = explain(error).into_iter().map(|cause| Self {
            reason: format!("expected {}", cause.problem.expected()),
            at: cause.pointer,
        });
        causes.collect()
    }

    pub(super) fn at_root(reason: impl Into<String>) -> Self {
        Self {
            at: String::new(),
            reason: reason.into(),
        }
    }
}
