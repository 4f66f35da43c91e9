//! The errors of this crate.

use std::{error::Error, path::Path};

/// Why a store cannot take a batch or run a query.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("the analytics store is unavailable: {0}")]
    Unavailable(String),
    #[error("the query reads too much; shorten the time range or add a filter")]
    TooExpensive,
    /// The batch will never be accepted.
    #[error("{0}")]
    InvalidBatch(String),
}

impl StoreError {
    /// Describes `error` with its causes.
    pub(crate) fn unavailable(error: &(dyn Error + 'static)) -> Self {
        let causes = std::iter::successors(Some(error), |error| (*error).source());
        let causes: Vec<_> = causes.map(ToString::to_string).collect();
        Self::Unavailable(causes.join(": "))
    }

    pub(crate) fn in_file(path: &Path, error: &dyn Error) -> Self {
        let name = path.file_name().unwrap_or_default().display();
        Self::Unavailable(format!("{name}: {error}"))
    }
}

/// A field of a query that is out of range, or contradicts another.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: expected {expected}")]
pub struct InvalidQuery {
    pub field: &'static str,
    pub expected: String,
}

impl InvalidQuery {
    pub(crate) fn new(field: &'static str, expected: impl Into<String>) -> Self {
        let expected = expected.into();
        Self { field, expected }
    }
}

/// An invalid setting. The reason never quotes a URL, which may have a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct SettingsError {
    pub setting: &'static str,
    pub reason: String,
}
