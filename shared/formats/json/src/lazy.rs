//! A text that is parsed at most once, by whichever thread needs it first.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use crate::{Document, tolerant::lenient_text};

/// A text that should be JSON. Its clones share the result of parsing.
#[derive(Clone, Debug)]
pub struct LazyDocument(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    text: Bytes,
    parsed: OnceLock<serde_json::Result<Document>>,
    tolerant: OnceLock<Option<Box<Document>>>,
    lenient_text: OnceLock<Option<String>>,
}

impl LazyDocument {
    /// Keeps a text, without parsing it.
    #[must_use]
    pub fn new(text: Bytes) -> Self {
        Self(Arc::new(Shared {
            text,
            parsed: OnceLock::new(),
            tolerant: OnceLock::new(),
            lenient_text: OnceLock::new(),
        }))
    }

    /// Returns the text.
    #[must_use]
    pub fn text(&self) -> &Bytes {
        &self.0.text
    }

    /// Returns the document, also if only a more tolerant parser accepts the text: for its encoding, lone surrogates,
    /// numbers that are not finite, deep nesting, or data after its end.
    #[must_use]
    pub fn tolerant(&self) -> Option<&Document> {
        let parse = || Document::parse_tolerantly(&self.0.text).map(Box::new);
        self.parsed()
            .ok()
            .or_else(|| self.0.tolerant.get_or_init(parse).as_deref())
    }

    /// Returns whether [`Self::tolerant`] has no document, although a lenient server may find the field `name` in the text.
    /// `None` stands for any value.
    #[must_use]
    pub fn may_hide(&self, name: Option<&str>) -> bool {
        let read = || {
            self.tolerant()
                .is_none()
                .then(|| lenient_text(&self.0.text))?
        };
        let Some(text) = self.0.lenient_text.get_or_init(read) else {
            return false;
        };
        name.is_none_or(|name| {
            text.match_indices(name).any(|(at, _)| {
                !text[..at].ends_with(char::is_alphanumeric)
                    && !text[at + name.len()..].starts_with(char::is_alphanumeric)
            })
        })
    }

    /// Returns the document.
    ///
    /// # Errors
    /// As [`Document::parse`].
    pub fn parsed(&self) -> Result<&Document, &serde_json::Error> {
        self.0
            .parsed
            .get_or_init(|| Document::parse(&self.0.text))
            .as_ref()
    }
}
