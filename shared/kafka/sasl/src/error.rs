//! The error for a malformed SASL token.

/// A token that is malformed for its mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed {0} token")]
pub struct Malformed(pub(crate) &'static str);
