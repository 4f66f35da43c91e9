//! Errors of the settings and of a login. No message contains a secret, a code or a token.

use std::{error::Error, iter};

/// An invalid field of [`Settings`](crate::Settings).
#[derive(Debug, thiserror::Error)]
#[error("{setting}: {reason}")]
pub struct SettingsError {
    /// Name of the field.
    pub setting: &'static str,
    /// What is wrong with its value.
    pub reason: String,
}

impl SettingsError {
    pub(crate) fn new(setting: &'static str, reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self { setting, reason }
    }
}

/// Why a login failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum OidcError {
    /// The provider cannot be reached or sent an unusable response. A new login may succeed.
    #[error("the OpenID provider is unavailable: {0}")]
    Unavailable(String),
    /// The provider rejected the code or the client, or its token is invalid.
    #[error("the login was rejected: {0}")]
    Rejected(String),
    /// An argument is malformed. Nothing was sent to the provider.
    #[error("{field}: expected {expected}")]
    InvalidArgument {
        /// Name of the argument.
        field: &'static str,
        /// Description of valid values.
        expected: &'static str,
    },
}

/// Joins the messages of an error and its sources.
pub(crate) fn with_sources(error: &(dyn Error + 'static)) -> String {
    let chain = iter::successors(Some(error), |&error| error.source());
    let messages: Vec<_> = chain.map(ToString::to_string).collect();
    messages.join(": ")
}
