//! Parses a file into documents.

use serde_json::{Map, Value};
use strum::VariantArray as _;

use super::{
    formats,
    lines::Lines,
    source::{self, SourceOptions},
    types::SourceDocument,
};
use crate::{
    Kind,
    edition::Edition,
    limits::PAGE_SOURCE_BYTES_MAX,
    violation::{Notice, Violation},
};

const MANIFEST: SourceOptions = SourceOptions {
    // Without its leading zeros, it would link a user to another person.
    is_string: |path| path == "spec.link.value",
    ..SourceOptions::DEFINITION
};

/// Returns the violation for a recognised but unsupported document.
#[must_use]
pub fn unsupported(kind: &str, name: &str) -> Violation {
    let kinds = Kind::VARIANTS
        .iter()
        .map(|kind| kind.declaration().manifest);
    let kinds: Vec<_> = kinds.filter(|name| !name.is_empty()).collect();
    let expected = format!(
        "one of {}: other kinds are not supported yet",
        kinds.join(", ")
    );
    Violation::new("kind", format!("{kind} {name:?}"), expected)
}

/// Reads one JSON or YAML document of any kind, within the limits of [`parse_source`].
///
/// # Errors
/// Fails on a syntax error, with line and column, or unless there is exactly one document.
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
/// Fails on a syntax error, with line and column.
pub fn parse_values(
    name: &str,
    content: &[u8],
    options: SourceOptions,
) -> Result<Vec<Value>, Violation> {
    let documents = source::parse(content, options).map_err(|error| error.into_violation(name))?;
    Ok(documents.into_iter().map(|located| located.value).collect())
}

/// Returns the warnings about the numbers of a file that [`parse_values`] accepts, with their paths in their documents.
#[must_use]
pub fn ambiguous_numbers(content: &[u8], options: SourceOptions) -> Vec<Notice> {
    let documents = source::parse(content, options).unwrap_or_default();
    documents
        .into_iter()
        .flat_map(|located| located.notices)
        .collect()
}

/// Parses a JSON or YAML file of one or more documents in any format but `tidegate/v2`. The function of this name in
/// `tidegate-check` reads that too, and is the one for users' files.
///
/// The file must be at most 4 MiB (12 MiB with pages and media), in an encoding that
/// [`decode`](crate::text::decode) reads, nested at most 64 deep, and without duplicate keys. YAML
/// alias expansion is bounded. Empty documents are skipped. Only what parsing needs is checked;
/// [`validate_api`](crate::validate::validate_api) does the rest.
///
/// # Errors
/// Returns all violations, each with its document and, for syntax errors, line and column.
pub fn parse_source(name: &str, content: &[u8]) -> Result<Vec<SourceDocument>, Vec<Violation>> {
    let (mut documents, mut violations) = (Vec::new(), Vec::new());
    for written in split_file(name, content).map_err(|violation| vec![violation])? {
        match written.read() {
            Ok((document, _)) => documents.push(document),
            Err(found) => violations.extend(found),
        }
    }
    if violations.is_empty() {
        Ok(documents)
    } else {
        Err(violations)
    }
}

/// A document of a file, before its format is known.
#[derive(Debug)]
pub struct WrittenDocument {
    /// Its content.
    pub value: Value,
    /// Its lines.
    pub lines: Lines,
    location: String,
}

impl WrittenDocument {
    /// Recognises its format and makes it canonical.
    ///
    /// # Errors
    /// As [`parse_source`].
    pub fn read(self) -> Result<(SourceDocument, Lines), Vec<Violation>> {
        let Self {
            value,
            lines,
            location,
        } = self;
        match formats::recognise(value) {
            Ok(document) => Ok((document, lines)),
            Err(found) => Err(found
                .into_iter()
                .map(|one| one.in_source(location.as_str()))
                .collect()),
        }
    }
}

/// Returns the documents of a file, within the limits of [`parse_source`].
///
/// # Errors
/// Fails on a syntax error, with line and column, or if there is no document.
pub fn split_file(name: &str, content: &[u8]) -> Result<Vec<WrittenDocument>, Violation> {
    let values = source::parse(content, MANIFEST)
        .or_else(|error| large_pages(content).ok_or(error))
        .map_err(|error| error.into_violation(name))?;
    if values.is_empty() {
        return Err(Violation::new("", "an empty file", "at least one document").in_source(name));
    }
    let is_single = values.len() == 1;
    let documents = values.into_iter().enumerate().map(|(index, located)| {
        let location = if is_single {
            name.to_owned()
        } else {
            format!("{name}:{} (document {})", located.line, index + 1)
        };
        let (value, lines) = Lines::split(located);
        WrittenDocument {
            value,
            lines,
            location,
        }
    });
    Ok(documents.collect())
}

/// Returns the documents of a file that is too large for any kind but pages, if pages and media make it so.
fn large_pages(content: &[u8]) -> Option<Vec<source::Located>> {
    if content.len() <= source::SOURCE_BYTES_MAX {
        return None;
    }
    let options = SourceOptions {
        bytes_max: PAGE_SOURCE_BYTES_MAX,
        ..MANIFEST
    };
    let documents = source::parse(content, options).ok()?;
    let is_page = |one: &source::Located| {
        one.value["kind"] == Kind::Page.manifest_kind()
            && Edition::of_manifest(&one.value).is_some()
    };
    let export = match &documents[..] {
        [only] => Some(only.value.get("spec").unwrap_or(&only.value)),
        _ => None,
    };
    let is_export = export.and_then(Value::as_object).is_some_and(|fields| {
        let size = |is_content: bool| {
            let fields = fields.iter();
            let fields = fields
                .filter(|(name, _)| ["pages", "apiMedia"].contains(&name.as_str()) == is_content);
            fields
                .map(|(_, value)| value.to_string().len())
                .sum::<usize>()
        };
        size(true) > "[][]".len() && size(false) <= source::SOURCE_BYTES_MAX
    });
    (is_export || (!documents.is_empty() && documents.iter().all(is_page))).then_some(documents)
}

/// Removes a string field from an object. A value of another type is left in place.
pub(super) fn take_text(fields: &mut Map<String, Value>, name: &str) -> Option<String> {
    if !fields.get(name)?.is_string() {
        return None;
    }
    match fields.shift_remove(name) {
        Some(Value::String(text)) => Some(text),
        _ => None,
    }
}
