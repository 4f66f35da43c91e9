//! Errors of documents and of messages.

use roxmltree::Node;

/// Maximum number of characters of a document or message that an error repeats.
const QUOTED_CHARACTERS_MAX: usize = 80;

/// Why a document cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {found}, expected {expected}")]
pub struct WsdlError {
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// What is there.
    pub found: String,
    /// What should be there.
    pub expected: String,
}

impl WsdlError {
    pub(crate) fn at(node: Node<'_, '_>, found: impl Into<String>, expected: &str) -> Self {
        let text = node.document().input_text();
        Self::at_byte(text, node.range().start, found, expected)
    }

    pub(crate) fn at_byte(
        text: &str,
        position: usize,
        found: impl Into<String>,
        expected: &str,
    ) -> Self {
        let before = &text[..text.floor_char_boundary(position)];
        let last_line = before.rsplit('\n').next().unwrap_or_default();
        Self {
            line: before.matches('\n').count() + 1,
            column: last_line.chars().count() + 1,
            found: found.into(),
            expected: expected.to_owned(),
        }
    }
}

/// Why a message cannot be converted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {cause}", if path.is_empty() { "body" } else { path.as_str() })]
pub struct MessageError {
    /// The field, such as `order.items[2].price`; empty for the whole message.
    pub path: String,
    /// What is wrong with it.
    pub cause: String,
}

impl MessageError {
    pub(crate) fn new(cause: impl Into<String>) -> Self {
        Self {
            path: String::new(),
            cause: cause.into(),
        }
    }

    /// Moves the error below a field, or an index such as `[2]`.
    pub(crate) fn under(mut self, parent: &str) -> Self {
        let is_joined = self.path.is_empty() || self.path.starts_with('[');
        let separator = if is_joined { "" } else { "." };
        self.path = format!("{}{separator}{}", shortened(parent), self.path);
        self
    }
}

pub(crate) fn shortened(text: &str) -> &str {
    let end = text.char_indices().nth(QUOTED_CHARACTERS_MAX);
    end.map_or(text, |(end, _)| &text[..end])
}
