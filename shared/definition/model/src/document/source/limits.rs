//! Limits on the size and depth of a source file.

use serde_json::Value;

use super::{
    error::{Location, SourceError},
    scalar,
};

/// Maximum file size in bytes.
pub const SOURCE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum nesting depth of objects and lists.
pub const DEPTH_MAX: usize = 64;
/// Maximum number of values after alias expansion, for a file of up to [`SOURCE_BYTES_MAX`].
const VALUES_MAX: usize = 1_000_000;
/// Maximum bytes of text in such a file after alias expansion.
const TEXT_BYTES_MAX: usize = 4 * SOURCE_BYTES_MAX;
/// Maximum number of documents per file.
const DOCUMENTS_MAX: usize = 10_000;

/// The limits of one kind of file, and how its numbers are read.
#[derive(Clone, Copy, Debug)]
pub struct SourceOptions {
    /// Maximum file size in bytes.
    pub bytes_max: usize,
    /// Maximum number of documents per file.
    pub documents_max: usize,
    /// Whether an integer beyond 64 bits is rounded to a float instead of being rejected.
    pub rounds_integers: bool,
    /// Whether a number at this path is read as the string it was written as, so that `1.10` does not become `1.1`.
    pub is_string: fn(&str) -> bool,
}

impl SourceOptions {
    /// The options of definition files.
    pub const DEFINITION: Self = Self {
        bytes_max: SOURCE_BYTES_MAX,
        documents_max: DOCUMENTS_MAX,
        rounds_integers: false,
        is_string: |_| false,
    };

    /// Converts a plain YAML scalar or a JSON number. The error describes the expected form.
    pub(super) fn scalar(&self, text: &str, path: &str) -> Result<Value, &'static str> {
        match scalar::plain(text) {
            Ok(Value::Number(_)) | Err(_) if (self.is_string)(path) => Ok(Value::from(text)),
            Err(expected) if self.rounds_integers => {
                let rounded = text.parse().ok().and_then(serde_json::Number::from_f64);
                rounded.map(Value::Number).ok_or(expected)
            }
            other => other,
        }
    }

    /// Fails if a file that has `count` documents so far may not have another.
    pub(super) fn check_count(&self, count: usize, location: Location) -> Result<(), SourceError> {
        if count < self.documents_max {
            return Ok(());
        }
        let expected = format!("at most {}", self.documents_max);
        Err(SourceError::new(location, "more documents", expected))
    }
}

/// Limits the expanded size of a file.
#[derive(Debug)]
pub(super) struct Budget {
    values: usize,
    text_bytes: usize,
    values_max: usize,
    text_bytes_max: usize,
}

impl Budget {
    /// The limits scale with the actual file size, so that a small file gains nothing from a large
    /// `bytes_max`.
    pub(super) fn new(file_bytes: usize) -> Self {
        Self {
            values: 0,
            text_bytes: 0,
            values_max: VALUES_MAX.max(file_bytes / 8),
            text_bytes_max: TEXT_BYTES_MAX.max(2 * file_bytes),
        }
    }

    /// Charges `values` values and `text_bytes` bytes of text to the budget.
    pub(super) fn charge(
        &mut self,
        values: usize,
        text_bytes: usize,
        location: Location,
    ) -> Result<(), SourceError> {
        self.values += values;
        self.text_bytes += text_bytes;
        if self.values <= self.values_max && self.text_bytes <= self.text_bytes_max {
            return Ok(());
        }
        let expected = format!(
            "at most {} values and {} bytes with aliases replaced",
            self.values_max, self.text_bytes_max
        );
        Err(SourceError::new(
            location,
            "a document that unfolds to more",
            expected,
        ))
    }
}
