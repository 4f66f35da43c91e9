//! Parse errors and their positions.

use crate::violation::Violation;

/// A 1-based position in a file. Columns count characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) line: usize,
    pub(super) column: usize,
}

/// Why a file cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::document) struct SourceError {
    pub(super) location: Option<Location>,
    pub(super) path: String,
    pub(super) found: String,
    pub(super) expected: String,
}

impl SourceError {
    pub(super) fn new(
        location: Location,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            location: Some(location),
            path: String::new(),
            found: found.into(),
            expected: expected.into(),
        }
    }

    pub(super) fn at(mut self, path: &str) -> Self {
        path.clone_into(&mut self.path);
        self
    }

    pub(in crate::document) fn into_violation(self, name: &str) -> Violation {
        let source = match self.location {
            Some(location) => format!("{name}:{}:{}", location.line, location.column),
            None => name.to_owned(),
        };
        Violation::new(self.path, self.found, self.expected).in_source(source)
    }
}

/// Why a parser rejects a text.
#[derive(Debug)]
pub(super) enum Error {
    /// A syntax error.
    Syntax(SourceError),
    /// A limit is exceeded, or there are duplicate keys or JavaScript comments.
    Rejected(SourceError),
}
