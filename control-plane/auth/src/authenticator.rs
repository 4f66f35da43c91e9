//! Authenticates bearer tokens against this node's copy of the state.

use std::{fmt, sync::Arc};

use http::{HeaderMap, header::AUTHORIZATION};
use tidegate_state::{StateReader, TokenRecord, query};
use tidegate_telemetry::clock::now_ms;

use crate::{AuthError, Role, Token, rules};

/// A caller authenticated by a token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub token_id: String,
    /// Token name, recorded as the author of the caller's writes.
    pub name: String,
    pub role: Role,
    /// `None` when the token does not expire.
    pub expires_ms: Option<u64>,
}

impl Identity {
    /// Checks that the token still exists and has not expired.
    ///
    /// # Errors
    /// Fails if the token is revoked or expired, or if the state cannot be read.
    pub fn check(&self, state: &dyn StateReader, now_ms: u64) -> Result<(), AuthError> {
        let stored = query::token(state, &self.token_id).map_err(AuthError::Unreadable)?;
        check_expiry(&stored.ok_or(AuthError::Invalid)?.value, now_ms)
    }

    /// Returns whether the caller has read access.
    pub fn may_read(&self) -> bool {
        rules::Access::Read.allows(self.role)
    }
}

/// Authenticates callers against this node's local state.
#[derive(Clone)]
pub struct Authenticator {
    pub(crate) state: Arc<dyn StateReader + Send + Sync>,
}

impl fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authenticator").finish_non_exhaustive()
    }
}

impl Authenticator {
    pub fn new(state: Arc<dyn StateReader + Send + Sync>) -> Self {
        Self { state }
    }

    /// Identifies the caller by the `authorization` header.
    ///
    /// This is one point read of a small table, so it does not need a blocking thread.
    ///
    /// # Errors
    /// Fails if the header is missing, repeated or malformed, or if the token is unknown or expired.
    pub fn identify(&self, headers: &HeaderMap) -> Result<Identity, AuthError> {
        let mut values = headers.get_all(AUTHORIZATION).iter();
        let value = values.next().ok_or(AuthError::Missing)?;
        if values.next().is_some() {
            return Err(AuthError::Invalid);
        }
        let text = value.to_str().map_err(|_not_text| AuthError::Invalid)?;
        let (scheme, credentials) = text.split_once(' ').ok_or(AuthError::Invalid)?;
        if !scheme.eq_ignore_ascii_case("bearer") {
            return Err(AuthError::Invalid);
        }
        let token = Token::parse(credentials.trim()).ok_or(AuthError::Invalid)?;
        self.check(&token, now_ms())
    }

    /// Verifies a token and returns its identity.
    pub(crate) fn check(&self, token: &Token, now_ms: u64) -> Result<Identity, AuthError> {
        let record = query::token(&*self.state, token.id())
            .map_err(AuthError::Unreadable)?
            .ok_or(AuthError::Invalid)?
            .value;
        if !token.matches(&record.secret_hash) {
            return Err(AuthError::Invalid);
        }
        check_expiry(&record, now_ms)?;
        let role = Role::of(&record).ok_or(AuthError::Invalid)?;
        Ok(Identity {
            token_id: record.id,
            name: record.name,
            role,
            expires_ms: record.expires_ms,
        })
    }
}

fn check_expiry(token: &TokenRecord, now_ms: u64) -> Result<(), AuthError> {
    match token.expires_ms {
        Some(expires_ms) if expires_ms <= now_ms => Err(AuthError::Expired),
        _ => Ok(()),
    }
}
