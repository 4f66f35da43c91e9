//! The error for a malformed SASL token.

/// A token that does not have the form its mechanism demands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed {0} token")]
pub struct Malformed(pub(crate) &'static str);
