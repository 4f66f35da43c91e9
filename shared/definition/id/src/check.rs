//! The limits of an ID.

/// Maximum identifier length in characters.
pub const ID_CHARACTERS_MAX: usize = 128;
/// Maximum identifier length in UTF-8 bytes, limited by the key size of the control plane's state.
const ID_BYTES_MAX: usize = 256;

/// An invalid identifier.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    /// The text is empty.
    #[error("empty, expected 1 to {ID_CHARACTERS_MAX} characters")]
    Empty,
    /// The text is too long.
    #[error("{0} characters, expected at most {ID_CHARACTERS_MAX}")]
    TooLong(usize),
    /// The text is within the character limit but exceeds the byte limit.
    #[error("{0} bytes, expected at most {ID_BYTES_MAX}")]
    TooLarge(usize),
    /// The text holds a control character, which no log or key should carry.
    #[error("a control character at character {0}")]
    ControlCharacter(usize),
}

pub(crate) fn check(text: &str) -> Result<(), IdError> {
    if text.is_empty() {
        return Err(IdError::Empty);
    }
    let characters = text.chars().count();
    if characters > ID_CHARACTERS_MAX {
        return Err(IdError::TooLong(characters));
    }
    if text.len() > ID_BYTES_MAX {
        return Err(IdError::TooLarge(text.len()));
    }
    match text.chars().position(char::is_control) {
        Some(position) => Err(IdError::ControlCharacter(position)),
        None => Ok(()),
    }
}
