//! Decodes a source file and parses it as JSON or YAML.

use std::borrow::Cow;

use serde_json::Value;

use super::{
    error::{Error, Location, SourceError},
    json,
    limits::SourceOptions,
    line_index::LineIndex,
    reindent, yaml,
};
use crate::{text, violation::Notice};

/// A document of a file, and the line it begins on (from 1).
#[derive(Debug)]
pub(in crate::document) struct Located {
    pub(in crate::document) value: Value,
    pub(in crate::document) line: usize,
    pub(in crate::document) index: LineIndex,
    /// The numbers that differ from their spelling, with their paths in the file.
    pub(in crate::document) notices: Vec<Notice>,
}

/// Reads every document of a file. A file that begins with `{` or `[` is JSON, if it can be read as JSON.
pub(in crate::document) fn parse(
    content: &[u8],
    options: SourceOptions,
) -> Result<Vec<Located>, SourceError> {
    let text = decode(content, options.bytes_max)?;
    let start = text.trim_start();
    let parsed = if start.starts_with(['{', '[']) || json::is_comment(start) {
        match json::parse(&text, options) {
            // Only YAML has this separator, so its error is the relevant one.
            Err(Error::Syntax(_)) if text.lines().any(|line| line.trim_end() == "---") => {
                yaml::parse(&text, options)
            }
            // Flow-style YAML looks like JSON. Retry only on syntax errors, so that limits and
            // duplicate keys stay errors.
            Err(error @ Error::Syntax(_)) => yaml::parse(&text, options).or(Err(error)),
            other => other,
        }
    } else {
        parse_yaml(&text, options)
    };
    parsed.map_err(|(Error::Syntax(error) | Error::Rejected(error))| error)
}

fn parse_yaml(text: &str, options: SourceOptions) -> Result<Vec<Located>, Error> {
    let mut error = match yaml::parse(text, options) {
        Err(Error::Syntax(error)) => error,
        other => return other,
    };
    let line = error.location.map_or(0, |location| location.line);
    let hint = text::no_break_space_hint(text, line);
    if let Some(hint) = hint.as_deref().or_else(|| likely_cause(text, &error)) {
        error.expected = format!("{} ({hint})", error.expected);
    }
    match reindent(text).map(|text| yaml::parse(&text, options)) {
        // With a missing quote, the first error is closer to the cause.
        None | Some(Err(Error::Syntax(_))) => Err(Error::Syntax(error)),
        Some(other) => other,
    }
}

/// Explains the common mistakes that the parser reports only in the terms of its grammar.
fn likely_cause(text: &str, error: &SourceError) -> Option<&'static str> {
    const INDENTATION: &str = "check the indentation of this line";
    let Location { line, column } = error.location?;
    let line = text.lines().nth(line.checked_sub(1)?)?;
    let before: String = line.chars().take(column.saturating_sub(1)).collect();
    let is_about = |start: &str| error.found.starts_with(start);
    if is_about("comments must be separated") && before.ends_with('{') {
        Some("put an expression in quotes, as in \"{#request.id}\"")
    } else if error.found.contains("anchor") && line[before.len()..].starts_with('*') {
        Some("put a value that begins with * in quotes")
    } else if is_about("mapping values are not allowed") && before.contains(": ") {
        Some("put a value with a colon in quotes")
    } else if is_about("mapping values are not allowed") {
        // An indented key continues the value of the line above.
        Some(INDENTATION)
    } else {
        (is_about("while parsing a block") && before.trim().is_empty()).then_some(INDENTATION)
    }
}

fn decode(content: &[u8], bytes_max: usize) -> Result<Cow<'_, str>, SourceError> {
    if content.len() > bytes_max {
        return Err(SourceError {
            location: None,
            path: String::new(),
            found: format!("{} bytes", content.len()),
            expected: format!("at most {bytes_max} bytes"),
        });
    }
    text::decode(content).map_err(|error| {
        let location = Location {
            line: error.line,
            column: error.column,
        };
        let found = format!("invalid {}", error.encoding);
        SourceError::new(location, found, "a file saved as UTF-8")
    })
}

/// Returns the path of a field for errors, truncating its name.
pub(super) fn field_path(parent: &str, name: &str) -> String {
    let short: String = name.chars().take(80).collect();
    crate::read::field_path(parent, &short)
}
