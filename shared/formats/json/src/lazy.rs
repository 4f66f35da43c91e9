//! A text that is parsed at most once, by whichever thread needs it first.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use crate::Document;

/// A text that should be JSON. Its clones share the result of parsing.
#[derive(Clone, Debug)]
pub struct LazyDocument(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    text: Bytes,
    parsed: OnceLock<serde_json::Result<Document>>,
}

impl LazyDocument {
    /// Keeps a text, without parsing it.
    #[must_use]
    pub fn new(text: Bytes) -> Self {
        Self(Arc::new(Shared {
            text,
            parsed: OnceLock::new(),
        }))
    }

    /// Returns the text.
    #[must_use]
    pub fn text(&self) -> &Bytes {
        &self.0.text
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
