//! Why settings are invalid.

use std::fmt::Display;

/// An invalid setting or variable. It never quotes a header value or a URL.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{setting}: {problem}")]
pub struct ConfigError {
    setting: String,
    problem: String,
}

impl ConfigError {
    /// `name` is a variable, or a key of the table.
    pub(crate) fn new(name: &str, problem: impl Display) -> Self {
        let table = if name.starts_with("OTEL_") {
            ""
        } else {
            "opentelemetry."
        };
        Self {
            setting: format!("{table}{name}"),
            problem: problem.to_string(),
        }
    }

    pub(crate) fn found(name: &str, found: &str, expected: &str) -> Self {
        Self::new(name, format!("found {found:?}, expected {expected}"))
    }
}
