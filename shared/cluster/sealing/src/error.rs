//! Errors of sealing and opening.

/// Why a value cannot be sealed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the value cannot be encrypted")]
pub struct SealError;

/// Why a sealed value cannot be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// It does not have the form of a sealed value.
    #[error("the value was not encrypted by Tidegate")]
    NotSealed,
    /// It was sealed under another key.
    #[error(
        "the value was encrypted with another key: by another cluster or in another environment"
    )]
    OtherKey,
    /// It was modified, or sealed for another API or property.
    #[error("the value was encrypted for another API or property, or was changed")]
    OtherProperty,
}
