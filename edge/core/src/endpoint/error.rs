//! Why an endpoint cannot be built from its definition.

use tidegate_edge_transport::upstream::{TargetError, TlsStoreError};
use tidegate_model::Violation;

/// An endpoint that cannot be built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The configuration is invalid for the connector.
    #[error("{0}")]
    Invalid(Violation),
    /// The target cannot be used.
    #[error("unusable target")]
    Target {
        /// Path in the definition.
        path: String,
        /// The underlying error.
        #[source]
        source: TargetError,
    },
    /// A trust store or key store cannot be loaded.
    #[error(transparent)]
    Tls(#[from] TlsStoreError),
}

impl BuildError {
    /// Returns the path in the definition.
    #[must_use]
    pub fn path(&self) -> &str {
        match self {
            BuildError::Invalid(violation) => &violation.path,
            BuildError::Target { path, .. } => path,
            BuildError::Tls(error) => error.path(),
        }
    }
}

/// Converts the result of parsing the part of a definition at `path`.
///
/// # Errors
/// The first violation.
pub fn first_violation<T>(read: Result<T, Vec<Violation>>, path: &str) -> Result<T, BuildError> {
    read.map_err(|violations| {
        let first = violations.into_iter().next();
        first.map_or_else(
            || invalid(path.to_owned(), "", "a configuration"),
            |violation| BuildError::Invalid(violation.under(path)),
        )
    })
}

/// Reports that `value` at `path` is not what was `expected`.
#[must_use]
pub fn invalid(path: String, value: &str, expected: &str) -> BuildError {
    BuildError::Invalid(Violation::new(path, value, expected))
}
