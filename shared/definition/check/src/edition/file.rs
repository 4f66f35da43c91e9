//! Reads the documents of a file, in every format and edition.

use serde_json::Value;
use tidegate_model::{
    Edition, SourceDocument, Violation,
    document::{Lines, WrittenDocument, split_file},
    nearest,
    release::SUPPORTED,
};

use super::{manifest, numbers, safe_defaults};

/// What can be read of a file.
#[derive(Debug, Default)]
pub struct ParsedFile {
    /// The documents without a violation so far. Those of `tidegate/v2`, except tests, have passed every check of a single document.
    pub documents: Vec<(SourceDocument, Lines)>,
    /// The violations of the others. Each has its line, or 0 if its source has the position.
    pub violations: Vec<(Violation, u32)>,
}

/// Reads a file within the limits of [`tidegate_model::parse_source`].
#[must_use]
pub fn parse_file(name: &str, content: &[u8]) -> ParsedFile {
    read_file(name, content, SUPPORTED)
}

fn read_file(name: &str, content: &[u8], level: u32) -> ParsedFile {
    let mut file = ParsedFile::default();
    let documents = split_file(name, content).unwrap_or_else(|violation| {
        file.violations.push((violation, 0));
        Vec::new()
    });
    let mut has_v2 = false;
    for written in documents {
        if Edition::of_manifest(&written.value) == Some(Edition::V2) {
            has_v2 = true;
            file.add_v2(name, written, level);
        } else if let Some(violation) = mistyped_edition(&written.value) {
            file.violations
                .push((violation.in_source(name), written.lines.of("")));
        } else {
            match written.read() {
                Ok((document, lines)) => file.add_older(name, document, lines, level),
                Err(found) => file
                    .violations
                    .extend(found.into_iter().map(|one| (one, 0))),
            }
        }
    }
    // A file in the older formats is read as a whole or not at all.
    if !has_v2 && file.violations.iter().any(|(_, line)| *line == 0) {
        file.documents.clear();
    }
    file
}

/// Returns all documents of a file, each with its lines.
///
/// # Errors
/// Returns the violations of all documents, each with its position in its source.
pub fn parse_with_lines(
    name: &str,
    content: &[u8],
) -> Result<Vec<(SourceDocument, Lines)>, Vec<Violation>> {
    parse_for_level(name, content, SUPPORTED)
}

/// As [`parse_with_lines`], for a cluster at the feature `level`. It writes no default that the cluster would reject, so a
/// file also applies during an upgrade.
///
/// # Errors
/// As [`parse_with_lines`].
pub fn parse_for_level(
    name: &str,
    content: &[u8],
    level: u32,
) -> Result<Vec<(SourceDocument, Lines)>, Vec<Violation>> {
    let file = read_file(name, content, level);
    if file.violations.is_empty() {
        return Ok(file.documents);
    }
    let located = file
        .violations
        .into_iter()
        .map(|(violation, line)| match line {
            0 => violation,
            _ => violation.in_source(format!("{name}:{line}")),
        });
    Err(located.collect())
}

/// Returns all documents of a file.
///
/// # Errors
/// As [`parse_with_lines`].
pub fn parse_source(name: &str, content: &[u8]) -> Result<Vec<SourceDocument>, Vec<Violation>> {
    let documents = parse_with_lines(name, content)?.into_iter();
    Ok(documents.map(|(document, _)| document).collect())
}

impl ParsedFile {
    fn add_older(&mut self, name: &str, mut document: SourceDocument, lines: Lines, level: u32) {
        let ambiguous = numbers::in_protections(&document, &lines);
        if ambiguous.is_empty() {
            safe_defaults::complete(&mut document, level);
            self.documents.push((document, lines));
            return;
        }
        for violation in ambiguous {
            let line = lines.of(&violation.path);
            self.violations.push((violation.in_source(name), line));
        }
    }

    fn add_v2(&mut self, name: &str, written: WrittenDocument, level: u32) {
        let mut lines = written.lines;
        let ambiguous = numbers::all(&lines);
        let read = if ambiguous.is_empty() {
            manifest::read(written.value, &mut lines, level)
        } else {
            Err(ambiguous)
        };
        match read {
            Ok(document) => self.documents.push((document, lines)),
            Err(mut found) => {
                found.sort_by_cached_key(|violation| lines.of_written(&violation.path));
                for violation in found {
                    let line = lines.of_written(&violation.path);
                    self.violations.push((violation.in_source(name), line));
                }
            }
        }
    }
}

/// Returns the violation of a manifest whose `apiVersion` only resembles one of Tidegate's.
fn mistyped_edition(manifest: &Value) -> Option<Violation> {
    let written = manifest
        .get("kind")
        .and(manifest.get("apiVersion"))?
        .as_str()?;
    let known = Edition::ALL.map(Edition::api_version);
    let resembles =
        written == "v2" || written.starts_with("tidegate") || nearest(written, known).is_some();
    (resembles && !known.contains(&written))
        .then(|| Violation::new("apiVersion", format!("{written:?}"), known.join(" or ")))
}
