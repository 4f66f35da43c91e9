//! The key with which an edge encrypts or signs what clients keep for it.

use std::fmt;

/// The keys of 256 bits that all edges of an environment have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SessionKey {
    current: [u8; 32],
    /// Other edges may have switched to it already, or it is the previous key.
    other: Option<[u8; 32]>,
}

impl SessionKey {
    /// Uses and accepts only `key`.
    #[must_use]
    pub fn new(key: [u8; 32]) -> Self {
        Self {
            current: key,
            other: None,
        }
    }

    /// Uses `key`, and also accepts the one before or after it in a rotation.
    #[must_use]
    pub fn rotating(key: [u8; 32], other: Option<[u8; 32]>) -> Self {
        Self {
            current: key,
            other,
        }
    }

    /// The key for new values.
    #[must_use]
    pub fn current(&self) -> &[u8; 32] {
        &self.current
    }

    /// The keys that a client's value may have, the current one first.
    pub fn accepted(&self) -> impl Iterator<Item = &[u8; 32]> {
        std::iter::once(&self.current).chain(&self.other)
    }
}

impl fmt::Debug for SessionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SessionKey(redacted)")
    }
}
