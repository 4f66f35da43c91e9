//! A property of an API.

use crate::{limits, read::At};

/// A value that expressions can read.
#[derive(Clone, PartialEq, Eq)]
pub struct Property {
    /// Its name.
    pub key: String,
    /// Its value; encrypted ones are ciphertext here.
    pub value: String,
    /// Whether the value is encrypted.
    pub encrypted: bool,
    /// Whether a service filled it.
    pub dynamic: bool,
}

impl std::fmt::Debug for Property {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Property")
            .field("key", &self.key)
            .finish_non_exhaustive()
    }
}

impl Property {
    pub(super) fn read(at: &At<'_>) -> Option<Self> {
        at.members()?;
        Some(Self {
            key: at.required_text("key", limits::NAME),
            value: at.text("value", limits::LONG_TEXT).unwrap_or_default(),
            encrypted: at.flag("encrypted", false),
            dynamic: at.flag("dynamic", false),
        })
    }
}
