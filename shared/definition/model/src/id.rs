//! Newtypes for identifiers and counters, and validation of resource names.

use std::{fmt, str::FromStr, sync::Arc};

use serde::{Deserialize, Serialize};

/// Maximum identifier length in characters.
pub const ID_CHARACTERS_MAX: usize = 128;
/// Maximum identifier length in UTF-8 bytes, limited by the key size of the control plane's state.
const ID_BYTES_MAX: usize = 256;
/// Maximum name length in UTF-8 bytes, for the same reason.
const NAME_BYTES_MAX: usize = 512;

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

fn check(text: &str) -> Result<(), IdError> {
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

/// An invalid resource name. The message describes what was expected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("at most {NAME_BYTES_MAX} bytes without line breaks, tabs or other control characters")]
pub struct NameError;

/// Validates a string that the control plane uses as a lookup key, such as a resource name or a
/// client ID. The caller decides whether it may be empty.
///
/// # Errors
/// Fails if it is too long or contains control characters.
pub fn check_name(text: &str) -> Result<(), NameError> {
    match text.len() > NAME_BYTES_MAX || text.chars().any(char::is_control) {
        true => Err(NameError),
        false => Ok(()),
    }
}

macro_rules! identifiers {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {$(
        $(#[$doc])*
        ///
        /// 1 to 128 characters in at most 256 bytes, no control characters.
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(Arc<str>);

        impl $name {
            /// Validates a string as an identifier.
            ///
            /// # Errors
            /// Fails if it is empty, too long or contains control characters.
            pub fn parse(text: impl Into<String>) -> Result<Self, IdError> {
                let text = text.into();
                check(&text)?;
                Ok(Self(text.into()))
            }

            /// The identifier as text.
            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }

            /// Returns the identifier without copying it. An edge holds several identifiers per
            /// subscription.
            #[must_use]
            pub fn to_shared(&self) -> Arc<str> {
                Arc::clone(&self.0)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str(&self.0)
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                Self::parse(text)
            }
        }

        impl TryFrom<String> for $name {
            type Error = IdError;

            fn try_from(text: String) -> Result<Self, Self::Error> {
                Self::parse(text)
            }
        }

        impl From<$name> for String {
            fn from(id: $name) -> Self {
                id.as_str().to_owned()
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }
    )*};
}

identifiers! {
    /// Identifies an API within an environment.
    ApiId,
    /// Identifies a plan; unique within its environment.
    PlanId,
    /// Identifies an application.
    ApplicationId,
    /// Identifies a subscription.
    SubscriptionId,
    /// Identifies an API key; not the key itself.
    KeyId,
    /// Identifies an environment, such as `DEFAULT`.
    EnvironmentId,
    /// Identifies an edge.
    EdgeId,
}

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {$(
        $(#[$doc])*
        #[derive(
            Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
        )]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl $name {
            /// The plain number.
            #[must_use]
            pub const fn get(self) -> u64 {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(formatter)
            }
        }
    )*};
}

counters! {
    /// The Raft log index of a change. Increases monotonically.
    Revision,
    /// Counts disaster recoveries. A lower revision is acceptable only under a higher epoch.
    Epoch,
    /// Counts the deployments of one API, from 1.
    DeploymentNumber,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_are_bounded_and_printable() {
        assert_eq!(ApiId::parse("a").unwrap().as_str(), "a");
        assert_eq!(ApiId::parse(""), Err(IdError::Empty));
        assert_eq!(ApiId::parse("a\nb"), Err(IdError::ControlCharacter(1)));
        assert_eq!(ApiId::parse("é".repeat(129)), Err(IdError::TooLong(129)));
        assert!(ApiId::parse("é".repeat(128)).is_ok());
        assert_eq!(ApiId::parse("店".repeat(86)), Err(IdError::TooLarge(258)));
    }

    #[test]
    fn names_are_one_line_that_is_bounded_in_bytes() {
        assert_eq!(check_name(&"é".repeat(256)), Ok(()));
        for wrong in ["a\nb", "a\tb", "a\0b", &"é".repeat(257)] {
            assert_eq!(check_name(wrong), Err(NameError), "{wrong:?}");
        }
    }

    #[test]
    fn deserialisation_checks_as_parsing_does() {
        assert!(serde_json::from_str::<PlanId>("\"gold\"").is_ok());
        assert!(serde_json::from_str::<PlanId>("\"\"").is_err());
    }
}
