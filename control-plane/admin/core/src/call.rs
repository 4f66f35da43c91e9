//! The caller and the deadline of a call.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use tidegate_control_credentials::{AuthError, Deadline, Identity, Requirement, Role};
use tidegate_control_fairness::{Caller, Priority};
use tidegate_control_rights::Principal;
use tidegate_state::{StateReader, UserId};
use tidegate_telemetry::clock::now_ms;
use tonic::{Request, Status};

use super::{
    AdminError,
    authorization::{HasSubject, UserCall},
};

/// The names under which the first admin token and the control plane itself write.
const BUILT_IN_ACTORS: [&str; 8] = [
    "admin",
    "administrator",
    "alerts",
    "anonymous",
    "expiry",
    "node-replacement",
    "rollouts",
    "root-key",
];
/// Marks the actor of a write as a user.
pub const USER_PREFIX: &str = "user:";

/// Caller identity and deadline of a call.
#[derive(Debug, Clone)]
pub struct Call {
    pub identity: Identity,
    pub deadline: Deadline,
    /// When its handler started.
    pub started: SystemTime,
    /// Whose share of the node it uses.
    pub caller: Caller,
    pub(crate) priority: Priority,
    authority: Authority,
    /// Whether its reads may use this node's state without asking the leader.
    pub(crate) is_local_read: bool,
}

/// What limits a call.
#[derive(Debug, Clone)]
enum Authority {
    /// The role of its token, which the authentication layer has checked.
    Token,
    /// The memberships of its user.
    User(Arc<UserCall>),
    /// Nothing: it records a login, whose credentials were verified.
    Login,
    /// Nothing: the control plane makes it by itself.
    Internal,
    /// Nothing: the control plane makes it by itself, and it changes what edges serve.
    InternalAudited,
}

impl Call {
    /// Returns the context of a write that the control plane makes by itself, with `actor` as its author.
    pub fn internal(actor: &str, timeout: Duration) -> Self {
        let identity = Identity {
            token_id: String::new(),
            name: actor.to_owned(),
            role: Role::Admin,
            expires_ms: None,
        };
        Self {
            identity,
            deadline: Deadline::after(timeout),
            started: SystemTime::now(),
            caller: Caller::Node,
            priority: Priority::Ordinary,
            authority: Authority::Internal,
            is_local_read: false,
        }
    }

    /// Like [`Self::internal`], for a write that the audit log records.
    pub fn internal_audited(actor: &str, timeout: Duration) -> Self {
        Self {
            authority: Authority::InternalAudited,
            ..Self::internal(actor, timeout)
        }
    }

    /// Returns the context of the write that starts the session `token_id` of a verified user.
    pub fn login(user: &UserId, token_id: &str, deadline: Deadline) -> Self {
        let identity = Identity {
            token_id: token_id.to_owned(),
            name: user.to_string(),
            role: Role::User,
            expires_ms: None,
        };
        Self {
            identity,
            deadline,
            started: SystemTime::now(),
            caller: Caller::current(),
            priority: Priority::Ordinary,
            authority: Authority::Login,
            is_local_read: false,
        }
    }

    /// Returns the context of a call without a token. Nothing limits it, so the handler must decide what is public.
    pub fn anonymous<R>(request: &Request<R>) -> Result<Self, AdminError> {
        let deadline = request.extensions().get().ok_or(AuthError::Missing)?;
        Ok(Self::login(UserId::NONE, "", *deadline))
    }

    /// Splits a request into its context and its message. Every handler that only reads starts with this.
    pub fn accept<T: HasSubject>(request: Request<T>) -> Result<(Self, T), Status> {
        Ok((Self::of(&request)?, request.into_inner()))
    }

    /// Reads the extensions that the authentication layer added to the request.
    pub fn of<T: HasSubject>(request: &Request<T>) -> Result<Self, Status> {
        let extensions = request.extensions();
        let (Some(identity), Some(deadline)) =
            (extensions.get::<Identity>(), extensions.get::<Deadline>())
        else {
            // Only reachable if a service is mounted without the authentication layer: fail closed.
            return Err(Status::unauthenticated("the call carries no identity"));
        };
        let authority = identity.user().map_or(Authority::Token, |_| {
            let requirement = extensions
                .get()
                .copied()
                .unwrap_or(Requirement::Administrator);
            Authority::User(Arc::new(UserCall {
                requirement,
                subject: request.get_ref().subject(),
            }))
        });
        Ok(Self {
            identity: identity.clone(),
            deadline: *deadline,
            started: SystemTime::now(),
            caller: identity.caller(),
            priority: extensions.get().copied().unwrap_or_default(),
            authority,
            is_local_read: request
                .metadata()
                .contains_key(tidegate_proto::LOCAL_READ_HEADER),
        })
    }

    /// Returns the author of its writes. People choose their names at an OpenID provider, so one that could be mistaken
    /// gets a prefix.
    pub fn actor(&self) -> String {
        match self.identity.user() {
            Some(name)
                if BUILT_IN_ACTORS.contains(&name.as_str()) || name.starts_with(USER_PREFIX) =>
            {
                format!("{USER_PREFIX}{name}")
            }
            _ => self.identity.name.clone(),
        }
    }

    /// Returns whether an admin token or an administrator of the organisation makes it.
    pub(crate) fn is_of_administrator(&self, state: &dyn StateReader) -> Result<bool, AdminError> {
        Ok(match self.authority {
            Authority::Token => self.identity.role == Role::Admin,
            Authority::User(_) => self.identity.principal(state)?.is_admin(),
            Authority::Login | Authority::Internal | Authority::InternalAudited => false,
        })
    }

    /// Returns whether it withdraws access, which nothing may delay.
    pub fn is_withdrawal(&self) -> bool {
        self.priority == Priority::Withdrawal
    }

    /// Returns whether its writes are recorded in the audit log.
    pub(crate) fn is_audited(&self) -> bool {
        !matches!(self.authority, Authority::Internal)
    }

    /// Returns whether the caller's memberships limit it.
    pub(crate) fn is_restricted(&self) -> bool {
        matches!(self.authority, Authority::User(_))
    }

    /// Requires that the caller may make this call on `state`, and returns the caller's rights there.
    pub(crate) fn authorize<'a>(
        &self,
        state: &'a dyn StateReader,
    ) -> Result<Principal<'a>, AdminError> {
        let Authority::User(call) = &self.authority else {
            return Ok(self.identity.principal_of_role(state));
        };
        // This state may be newer than the one that the token was checked on.
        self.identity.check(state, now_ms())?;
        let principal = self.identity.principal(state)?;
        call.check(state, &principal)?;
        Ok(principal)
    }
}
