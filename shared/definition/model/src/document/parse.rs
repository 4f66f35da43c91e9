//! Parses a file into documents.

use serde_json::{Map, Value};

use super::{
    source::{self, SourceOptions},
    spelling,
    types::SourceDocument,
};
use crate::violation::Violation;

/// Why a document that is recognised cannot be applied.
#[must_use]
pub fn unsupported(kind: &str, name: &str) -> Violation {
    let expected = "Api, Application, SharedPolicyGroup, Dictionary or Organization: other kinds are not supported yet";
    Violation::new("kind", format!("{kind} {name:?}"), expected)
}

/// Reads one JSON or YAML document of any kind, within the limits of [`parse_source`].
///
/// # Errors
/// Says what cannot be read, with line and column, or that there is not exactly one document.
pub fn parse_value(name: &str, content: &[u8]) -> Result<Value, Violation> {
    parse_single(name, content, SourceOptions::DEFINITION)
}

/// As [`parse_value`], for a kind of file with other options.
pub(crate) fn parse_single(
    name: &str,
    content: &[u8],
    options: SourceOptions,
) -> Result<Value, Violation> {
    let mut values = parse_values(name, content, options)?;
    match (values.pop(), values.is_empty()) {
        (Some(value), true) => Ok(value),
        (None, _) => Err(Violation::new("", "an empty file", "one document").in_source(name)),
        (Some(_), false) => Err(Violation::new("", "several documents", "one").in_source(name)),
    }
}

/// Reads every JSON or YAML document of a file.
///
/// # Errors
/// Says what cannot be read, with line and column.
pub fn parse_values(
    name: &str,
    content: &[u8],
    options: SourceOptions,
) -> Result<Vec<Value>, Violation> {
    let documents = source::parse(content, options).map_err(|error| error.into_violation(name))?;
    Ok(documents.into_iter().map(|located| located.value).collect())
}

/// Parses one file: JSON or YAML, one or several documents, in any spelling.
///
/// A file is at most 4 MiB in an encoding that [`decode`](crate::text::decode) reads, nests at most 64 deep, has no duplicate keys, and its
/// YAML aliases may not blow it up. Empty documents are skipped. Nothing is checked beyond what reading needs:
/// [`validate_api`](crate::validate::validate_api) does the rest.
///
/// # Errors
/// Lists what cannot be read, each with the document and, for syntax, line and column.
pub fn parse_source(name: &str, content: &[u8]) -> Result<Vec<SourceDocument>, Vec<Violation>> {
    let values = source::parse(content, SourceOptions::DEFINITION)
        .map_err(|error| vec![error.into_violation(name)])?;
    let is_single = values.len() == 1;
    let mut documents = Vec::new();
    let mut violations = Vec::new();
    for (index, located) in values.into_iter().enumerate() {
        let place = if is_single {
            name.to_owned()
        } else {
            format!("{name}:{} (document {})", located.line, index + 1)
        };
        match spelling::recognise(located.value) {
            Ok(document) => documents.push(document),
            Err(found) => violations.extend(found.into_iter().map(|v| v.in_source(place.as_str()))),
        }
    }
    if documents.is_empty() && violations.is_empty() {
        violations
            .push(Violation::new("", "an empty file", "at least one document").in_source(name));
    }
    if violations.is_empty() {
        Ok(documents)
    } else {
        Err(violations)
    }
}

/// Takes a text member out of an object; another kind of value stays.
pub(super) fn take_text(members: &mut Map<String, Value>, name: &str) -> Option<String> {
    if !members.get(name)?.is_string() {
        return None;
    }
    match members.shift_remove(name) {
        Some(Value::String(text)) => Some(text),
        _ => None,
    }
}
