//! What a rule has found, in the JSON form of Spectral.

use serde::{Deserialize, Serialize};

use crate::{message::dotted, pointer};

/// How serious a finding is. The most serious one is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "u8", from = "u8")]
#[expect(missing_docs, reason = "named as in rulesets")]
pub enum Severity {
    Error,
    Warn,
    Info,
    Hint,
}

impl From<Severity> for u8 {
    fn from(severity: Severity) -> Self {
        severity as Self
    }
}

impl From<u8> for Severity {
    fn from(number: u8) -> Self {
        match number {
            0 => Self::Error,
            1 => Self::Warn,
            2 => Self::Info,
            _ => Self::Hint,
        }
    }
}

/// A place in a text, counted from 0.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Position {
    /// The line.
    pub line: u32,
    /// The column, in UTF-16 code units.
    pub character: u32,
}

/// A part of a text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Range {
    /// Its first character.
    pub start: Position,
    /// The place after its last character.
    pub end: Position,
}

/// One violation of a rule.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The name of the rule, or `parser`, `invalid-ref`, `unrecognized-format` or `too-many-findings`.
    pub code: String,
    /// The path of the value in `source`; for a missing one, that of its closest ancestor.
    pub path: Vec<String>,
    /// What is wrong.
    pub message: String,
    /// How serious it is.
    pub severity: Severity,
    /// Where the value is written.
    pub range: Range,
    /// The name of the document. With a `$ref` to a file, it is that file's.
    pub source: String,
    /// The page that explains the rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub documentation_url: Option<String>,
}

impl Finding {
    /// Returns the path as in `paths./orders.get.tags[0]`.
    pub fn dotted_path(&self) -> String {
        dotted(&self.path)
    }

    /// Returns the path as a JSON pointer that begins with `#`.
    pub fn pointer(&self) -> String {
        pointer::to_fragment(&self.path)
    }

    /// Creates an error about a whole document.
    pub fn error(code: &str, source: &str, message: impl Into<String>) -> Self {
        Self {
            code: code.to_owned(),
            path: Vec::new(),
            message: message.into(),
            severity: Severity::Error,
            range: Range::default(),
            source: source.to_owned(),
            documentation_url: None,
        }
    }
}
