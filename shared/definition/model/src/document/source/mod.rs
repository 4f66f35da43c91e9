//! Bytes to JSON values, with hard limits and with the place of every error.

use std::borrow::Cow;

use serde_json::Value;

use crate::{text, violation::Violation};

mod json;
mod reindent;
mod scalar;
mod yaml;

/// The largest file, in bytes.
pub const SOURCE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The deepest nesting of objects and lists.
pub const DEPTH_MAX: usize = 64;
/// The most values a file of up to [`SOURCE_BYTES_MAX`] may hold after its aliases are replaced by what they stand for.
const VALUES_MAX: usize = 1_000_000;
/// The most bytes of text such a file may hold after its aliases are replaced.
const TEXT_BYTES_MAX: usize = 4 * SOURCE_BYTES_MAX;
/// The most documents in one file.
const DOCUMENTS_MAX: usize = 1000;

/// The limits of one kind of file, and how its numbers are read.
#[derive(Clone, Copy, Debug)]
pub struct SourceOptions {
    /// The largest file, in bytes.
    pub bytes_max: usize,
    /// The most documents in one file.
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

    /// Converts a plain scalar of YAML or a number of JSON. The error says what was expected.
    fn scalar(&self, text: &str, path: &str) -> Result<Value, &'static str> {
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
    fn check_count(&self, count: usize, place: Place) -> Result<(), SourceError> {
        if count < self.documents_max {
            return Ok(());
        }
        let expected = format!("at most {}", self.documents_max);
        Err(SourceError::new(place, "more documents", expected))
    }
}

/// A document of a file, and the line it begins on (from 1).
#[derive(Debug)]
pub(super) struct Located {
    pub(super) value: Value,
    pub(super) line: usize,
}

/// A place in a file, from 1; columns count characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    line: usize,
    column: usize,
}

/// Why a file cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SourceError {
    place: Option<Place>,
    path: String,
    found: String,
    expected: String,
}

impl SourceError {
    fn new(place: Place, found: impl Into<String>, expected: impl Into<String>) -> Self {
        Self {
            place: Some(place),
            path: String::new(),
            found: found.into(),
            expected: expected.into(),
        }
    }

    fn at(mut self, path: &str) -> Self {
        path.clone_into(&mut self.path);
        self
    }

    pub(super) fn into_violation(self, name: &str) -> Violation {
        let source = match self.place {
            Some(place) => format!("{name}:{}:{}", place.line, place.column),
            None => name.to_owned(),
        };
        Violation::new(self.path, self.found, self.expected).in_source(source)
    }
}

/// Why a parser rejects a text.
#[derive(Debug)]
enum Error {
    /// It is not in the parser's syntax.
    Syntax(SourceError),
    /// It breaks a limit, or has duplicate keys or comments of JavaScript.
    Refused(SourceError),
}

/// Counts what a file unfolds to.
#[derive(Debug)]
struct Budget {
    values: usize,
    text_bytes: usize,
    values_max: usize,
    text_bytes_max: usize,
}

impl Budget {
    /// The limits grow with the file, so that a small one gains nothing from being of a kind that may be large.
    fn new(file_bytes: usize) -> Self {
        Self {
            values: 0,
            text_bytes: 0,
            values_max: VALUES_MAX.max(file_bytes / 8),
            text_bytes_max: TEXT_BYTES_MAX.max(2 * file_bytes),
        }
    }

    /// Pays for `values` values with `text_bytes` bytes of text in all.
    fn spend(&mut self, values: usize, text_bytes: usize, place: Place) -> Result<(), SourceError> {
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
            place,
            "a document that unfolds to more",
            expected,
        ))
    }
}

/// Reads every document of a file. A file that begins with `{` or `[` is JSON, if it can be read as JSON.
pub(super) fn parse(content: &[u8], options: SourceOptions) -> Result<Vec<Located>, SourceError> {
    let text = decode(content, options.bytes_max)?;
    let start = text.trim_start();
    let parsed = if start.starts_with(['{', '[']) || json::is_comment(start) {
        match json::parse(&text, options) {
            // YAML in flow style looks like JSON; it must not profit from the detour, so limits and duplicates stay errors.
            Err(error @ Error::Syntax(_)) => yaml::parse(&text, options).or(Err(error)),
            other => other,
        }
    } else {
        parse_yaml(&text, options)
    };
    parsed.map_err(|(Error::Syntax(error) | Error::Refused(error))| error)
}

fn parse_yaml(text: &str, options: SourceOptions) -> Result<Vec<Located>, Error> {
    let mut error = match yaml::parse(text, options) {
        Err(Error::Syntax(error)) => error,
        other => return other,
    };
    let line = error.place.map_or(0, |place| place.line);
    if let Some(remark) = text::no_break_space_remark(text, line) {
        error.expected = format!("{} ({remark})", error.expected);
    }
    match reindent::reindent(text).map(|text| yaml::parse(&text, options)) {
        // After a forgotten quote the first error is nearer to the cause.
        None | Some(Err(Error::Syntax(_))) => Err(Error::Syntax(error)),
        Some(other) => other,
    }
}

fn decode(content: &[u8], bytes_max: usize) -> Result<Cow<'_, str>, SourceError> {
    if content.len() > bytes_max {
        return Err(SourceError {
            place: None,
            path: String::new(),
            found: format!("{} bytes", content.len()),
            expected: format!("at most {bytes_max} bytes"),
        });
    }
    text::decode(content).map_err(|error| {
        let place = Place {
            line: error.line,
            column: error.column,
        };
        let found = format!("invalid {}", error.encoding);
        SourceError::new(place, found, "a file saved as UTF-8")
    })
}

/// The path of a member below a path, for errors.
fn member_path(parent: &str, name: &str) -> String {
    let short: String = name.chars().take(80).collect();
    crate::read::member_path(parent, &short)
}
