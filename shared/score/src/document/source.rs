//! A parsed text, and where each of its values is written.

use std::sync::{Arc, OnceLock};

use super::loader;
use crate::{Position, Range, value::Value};

/// Where a value is written. Columns count characters.
#[derive(Clone, Debug, Default)]
pub(super) struct Span {
    /// As Spectral reports it in YAML: a list or an object begins after its key, and ends with its last value.
    pub(super) range: Range,
    /// From its first to its last character.
    pub(super) own: Range,
    /// In the order of the value's children. An alias has none.
    pub(super) children: Option<Arc<[Span]>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IssueKind {
    /// The document has no value.
    Fatal,
    DuplicateKey,
    NonStringKey,
}

/// A fault in the text.
#[derive(Debug)]
pub(crate) struct Issue {
    pub(crate) kind: IssueKind,
    pub(crate) message: String,
    pub(crate) path: Vec<String>,
    pub(crate) range: Range,
}

#[derive(Debug)]
pub(crate) struct Document {
    pub(crate) name: String,
    pub(crate) root: Value,
    pub(crate) issues: Vec<Issue>,
    span: Span,
    text: String,
    /// The text that was parsed instead, if lines had to be indented.
    indented: Option<String>,
    /// Computed for the first finding.
    lines: OnceLock<Vec<Line>>,
    has_json_ranges: bool,
}

/// How to convert the columns of a line.
#[derive(Debug)]
struct Line {
    added_spaces: usize,
    /// The columns of the characters that are two UTF-16 code units.
    wide: Box<[usize]>,
}

impl Document {
    pub(crate) fn parse(name: &str, text: &str) -> Self {
        let text = text.trim_prefix('\u{feff}');
        let mut indented = None;
        let loaded = loader::load(text).or_else(|error| {
            indented = tidegate_model::document::reindent(text);
            let retried = indented.as_deref().and_then(|text| loader::load(text).ok());
            indented.take_if(|_| retried.is_none());
            retried.ok_or(error)
        });
        let (root, span, issues) =
            loaded.unwrap_or_else(|fatal| (Value::Null, Span::default(), vec![fatal]));
        let mut document = Self {
            name: name.to_owned(),
            root,
            issues: Vec::new(),
            span,
            text: text.to_owned(),
            indented,
            lines: OnceLock::new(),
            has_json_ranges: false,
        };
        let issues = issues.into_iter().map(|issue| Issue {
            range: document.in_utf16(issue.range),
            ..issue
        });
        document.issues = issues.collect();
        document
    }

    /// Parses the target of a `$ref`. Only there does Spectral read `.json` files with its JSON parser.
    pub(super) fn parse_referenced(name: &str, text: &str) -> Self {
        Self {
            has_json_ranges: name.ends_with(".json"),
            ..Self::parse(name, text)
        }
    }

    pub(crate) fn fatal_issue(&self) -> Option<&Issue> {
        self.issues
            .iter()
            .find(|issue| issue.kind == IssueKind::Fatal)
    }

    pub(super) fn bytes(&self) -> usize {
        self.text.len()
    }

    /// Returns the range of a value, or of its closest ancestor that is written.
    pub(crate) fn range(&self, path: &[String]) -> Range {
        let (mut value, mut span) = (&self.root, &self.span);
        for key in path {
            let found = value.position(key).and_then(|position| {
                Some((
                    value.child(position)?.1,
                    span.children.as_ref()?.get(position)?,
                ))
            });
            let Some(child) = found else { break };
            (value, span) = child;
        }
        self.in_utf16(if self.has_json_ranges {
            span.own
        } else {
            span.range
        })
    }

    fn in_utf16(&self, range: Range) -> Range {
        let lines = self.lines.get_or_init(|| {
            let parsed = self.indented.as_ref().unwrap_or(&self.text);
            let line = |(written, parsed): (&str, &str)| Line {
                added_spaces: parsed.len() - written.len(),
                wide: if written.is_ascii() {
                    Box::default()
                } else {
                    (0..)
                        .zip(written.chars())
                        .filter(|(_, c)| c.len_utf16() > 1)
                        .map(|(at, _)| at)
                        .collect()
                },
            };
            self.text
                .split('\n')
                .zip(parsed.split('\n'))
                .map(line)
                .collect()
        });
        let convert = |position: Position| {
            let Some(line) = lines.get(position.line as usize) else {
                return position;
            };
            let column = (position.character as usize).saturating_sub(line.added_spaces);
            let character = column + line.wide.partition_point(|wide| *wide < column);
            Position {
                character: character.try_into().unwrap_or(u32::MAX),
                ..position
            }
        };
        Range {
            start: convert(range.start),
            end: convert(range.end),
        }
    }
}
