//! Authenticates bearer tokens against this node's copy of the state.

use std::{fmt, sync::Arc};

use http::{HeaderMap, header::AUTHORIZATION};
use tidegate_control_fairness::Caller;
use tidegate_control_rights::{Principal, Target, User};
use tidegate_state::{ReadError, StateReader, TokenRecord, UserId, query};
use tidegate_telemetry::clock::now_ms;

use crate::{
    AuthError, Requirement, Role, Token,
    rules::{self, Rule},
};

/// A caller authenticated by a token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub token_id: String,
    /// Name of the user, or else of the token. It is recorded as the author of the caller's writes.
    pub name: String,
    pub role: Role,
    /// `None` when the token does not expire.
    pub expires_ms: Option<u64>,
}

impl Identity {
    /// Returns the name of the user that the caller acts as.
    pub fn user(&self) -> Option<UserId> {
        (self.role == Role::User).then(|| UserId::unchecked(&self.name))
    }

    /// Returns whose share of the node its calls use.
    pub fn caller(&self) -> Caller {
        if self.role == Role::User {
            Caller::User(self.name.as_str().into())
        } else {
            Caller::Token(self.token_id.as_str().into())
        }
    }

    /// Checks that the token still exists and has not expired, and that its user is enabled.
    ///
    /// # Errors
    /// Fails otherwise, or if the state cannot be read.
    pub fn check(&self, state: &dyn StateReader, now_ms: u64) -> Result<(), AuthError> {
        let stored = query::token(state, &self.token_id)?;
        check_valid(state, &stored.ok_or(AuthError::Invalid)?.value, now_ms)
    }

    /// Returns the caller's rights on `state`. A token with a role is limited only in the methods
    /// that it may call.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn principal<'a>(&self, state: &'a dyn StateReader) -> Result<Principal<'a>, ReadError> {
        self.user()
            .map_or(Ok(self.principal_of_role(state)), |name| {
                Principal::user(state, &name)
            })
    }

    /// Returns the caller without the limits that memberships set.
    pub fn principal_of_role<'a>(&self, state: &'a dyn StateReader) -> Principal<'a> {
        if self.role == Role::Viewer {
            Principal::viewer(state)
        } else {
            Principal::unrestricted(state)
        }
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
    /// These are point reads of small records, so it does not need a blocking thread.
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

    /// Returns whether the caller may read the status of the cluster, and so its metrics.
    pub fn may_monitor(&self, identity: &Identity) -> bool {
        self.authorize(identity, rules::MONITORING).is_ok()
    }

    /// Checks the part of a rule that does not depend on the request.
    pub(crate) fn authorize(&self, identity: &Identity, rule: Rule) -> Result<(), AuthError> {
        if !rule.access.allows(identity.role) {
            return Err(AuthError::Role(identity.role));
        }
        let rights = || {
            identity
                .principal(&*self.state)?
                .rights(&Target::Organization)
        };
        match rule.user {
            _ if identity.role != Role::User => Ok(()),
            Requirement::Administrator => Ok(rights()?.require_admin()?),
            Requirement::Organization(name, action) => Ok(rights()?.require(name, action)?),
            _ => Ok(()),
        }
    }

    /// Verifies a token and returns its identity.
    pub(crate) fn check(&self, token: &Token, now_ms: u64) -> Result<Identity, AuthError> {
        let record = query::token(&*self.state, token.id())?
            .ok_or(AuthError::Invalid)?
            .value;
        if !token.matches(&record.secret_hash) {
            return Err(AuthError::Invalid);
        }
        check_valid(&*self.state, &record, now_ms)?;
        let role = Role::of(&record).ok_or(AuthError::Invalid)?;
        Ok(Identity {
            token_id: record.id,
            name: if role == Role::User {
                record.user.into()
            } else {
                record.name
            },
            role,
            expires_ms: record.expires_ms,
        })
    }
}

fn check_valid(state: &dyn StateReader, token: &TokenRecord, now_ms: u64) -> Result<(), AuthError> {
    if token
        .expires_ms
        .is_some_and(|expires_ms| expires_ms <= now_ms)
    {
        return Err(AuthError::Expired);
    }
    if !token.user.is_empty()
        && User::get(state, &token.user)?.is_none_or(|user| user.value.disabled)
    {
        return Err(AuthError::UserDisabled);
    }
    Ok(())
}
