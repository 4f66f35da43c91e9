//! A property of an API.

use super::fields::property;
use crate::{limits, read::JsonCursor};

/// A value that expressions can read.
#[derive(Clone, PartialEq, Eq)]
pub struct Property {
    /// Its name.
    pub key: String,
    /// Its value; encrypted ones are ciphertext here.
    pub value: String,
    /// Whether the value is encrypted.
    pub encrypted: bool,
    /// Whether it was set by the dynamic property service.
    pub dynamic: bool,
}

impl std::fmt::Debug for Property {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Property")
            .field(&property::key, &self.key)
            .finish_non_exhaustive()
    }
}

impl Property {
    pub(super) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        Some(Self {
            key: at.required_text(&property::key, limits::NAME),
            value: at
                .text(&property::value, limits::LONG_TEXT)
                .unwrap_or_default(),
            encrypted: at.is_set(property::encrypted),
            dynamic: at.is_set(property::dynamic),
        })
    }
}
