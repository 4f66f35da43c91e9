//! Parse errors and their positions.

use crate::violation::Violation;

/// A place in a file, from 1; columns count characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) line: usize,
    pub(super) column: usize,
}

/// Why a file cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::document) struct SourceError {
    pub(super) place: Option<Place>,
    pub(super) path: String,
    pub(super) found: String,
    pub(super) expected: String,
}

impl SourceError {
    pub(super) fn new(place: Place, found: impl Into<String>, expected: impl Into<String>) -> Self {
        Self {
            place: Some(place),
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
        let source = match self.place {
            Some(place) => format!("{name}:{}:{}", place.line, place.column),
            None => name.to_owned(),
        };
        Violation::new(self.path, self.found, self.expected).in_source(source)
    }
}

/// Why a parser rejects a text.
#[derive(Debug)]
pub(super) enum Error {
    /// It is not in the parser's syntax.
    Syntax(SourceError),
    /// It breaks a limit, or has duplicate keys or comments of JavaScript.
    Refused(SourceError),
}
