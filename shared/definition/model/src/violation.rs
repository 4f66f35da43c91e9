//! Violations and notices produced by reading and validating a document.

use std::fmt;

use crate::codes::{NoticeCode, NoticeSeverity};

/// Maximum number of characters of an offending value shown to the user.
const VALUE_CHARACTERS_MAX: usize = 80;
const REASON_CHARACTERS_MAX: usize = 1000;

/// A validation error.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Violation {
    /// Field path, such as `plans[0].security.type`; empty for the whole document.
    pub path: String,
    /// The offending value, shortened; empty when there is none to show. Never a secret.
    pub value: String,
    /// The expected value.
    pub expected: String,
    /// The document and, where known, the line: `api.yaml:12`. May be empty.
    pub source: String,
}

impl Violation {
    /// Creates a violation about a value at a path.
    pub fn new(
        path: impl Into<String>,
        value: impl fmt::Display,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            path: path.into(),
            value: truncate(&value.to_string(), VALUE_CHARACTERS_MAX),
            expected: expected.into(),
            source: String::new(),
        }
    }

    /// Creates a violation whose value is the reason why it is invalid, which may be longer than a quoted value.
    pub fn with_reason(path: impl Into<String>, reason: &str, expected: impl Into<String>) -> Self {
        Self {
            value: truncate(reason, REASON_CHARACTERS_MAX),
            ..Self::new(path, "", expected)
        }
    }

    /// Names the document, and line, the violation was found in.
    #[must_use]
    pub fn in_source(mut self, source: impl Into<String>) -> Self {
        self.source = source.into();
        self
    }

    /// Moves the violation below a longer path: `a` under `b` becomes `b.a`.
    #[must_use]
    pub fn under(mut self, parent: &str) -> Self {
        self.path = match (parent, self.path.as_str()) {
            (parent, "") => parent.to_owned(),
            ("", path) => path.to_owned(),
            (parent, path) if path.starts_with('[') => format!("{parent}{path}"),
            (parent, path) => format!("{parent}.{path}"),
        };
        self
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.source.is_empty() {
            write!(formatter, "{}: ", self.source)?;
        }
        if !self.path.is_empty() {
            write!(formatter, "{}: ", self.path)?;
        }
        if !self.value.is_empty() {
            write!(formatter, "{}, ", self.value)?;
        }
        write!(formatter, "expected {}", self.expected)
    }
}

/// A finding that does not keep every format from storing a document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Notice {
    /// Stable code.
    pub code: NoticeCode,
    /// Field path, as in [`Violation::path`].
    pub path: String,
    /// Human-readable message.
    pub message: String,
    /// What the author can do about it, as a sentence.
    pub remedy: String,
    /// Which formats reject it.
    pub severity: NoticeSeverity,
}

impl Notice {
    /// Creates a notice about a path, with the remedy and the severity of its code.
    pub fn new(code: NoticeCode, path: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            code,
            path: path.into(),
            message: message.into(),
            remedy: code.remedy().to_owned(),
            severity: code.severity(),
        }
    }

    /// Replaces the remedy of the code with a more specific one.
    #[must_use]
    pub fn with_remedy(mut self, remedy: impl Into<String>) -> Self {
        self.remedy = remedy.into();
        self
    }

    /// Replaces the severity of the code, for a finding that is more or less certain or harmful than its others.
    #[must_use]
    pub fn with_severity(mut self, severity: NoticeSeverity) -> Self {
        self.severity = severity;
        self
    }
}

/// Truncates a value for use in a message.
fn truncate(value: &str, characters_max: usize) -> String {
    match value.char_indices().nth(characters_max) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_reads_as_a_sentence() {
        let violation = Violation::new("name", "\"\"", "1 to 512 characters")
            .under("api")
            .in_source("shop.yaml:3");
        assert_eq!(
            violation.to_string(),
            "shop.yaml:3: api.name: \"\", expected 1 to 512 characters"
        );
    }

    #[test]
    fn paths_join_fields_and_indexes() {
        let at = |path: &str, parent: &str| Violation::new(path, "", "x").under(parent).path;
        assert_eq!(at("a", "b"), "b.a");
        assert_eq!(at("[0]", "b"), "b[0]");
        assert_eq!(at("", "b"), "b");
        assert_eq!(at("a", ""), "a");
    }

    #[test]
    fn long_values_are_cut() {
        let violation = Violation::new("", "é".repeat(500), "less");
        assert_eq!(violation.value.chars().count(), VALUE_CHARACTERS_MAX + 1);
    }
}
