//! Errors of the operator API and their mapping to gRPC statuses.

use futures::future::BoxFuture;
use tidegate_consensus::{MembershipChangeError, ProposeError, ReadError as ReadIndexError};
use tidegate_control_credentials::{
    AuthError, Deadline, PasswordError, RandomError, keys::KeyError,
};
use tidegate_control_rights::AccessError;
use tidegate_model::{ErrorCode, ErrorKind, Violation};
use tidegate_sealing::SealError;
use tidegate_state::{ReadError, code};
use tidegate_wire::status;
use tonic::Status;

/// An etag conflict between the stored resource and the client's version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EditConflict {
    /// Display name of the resource.
    pub resource: String,
    /// Stored etag; empty if the resource does not exist.
    pub current: String,
    /// Etag that the client expected.
    pub expected_etag: String,
    /// Human-readable diff from the stored version to the client's.
    pub changes: Vec<String>,
}

/// Work that a write depends on, and that is too slow for the few threads which read the state.
pub trait Prerequisite: std::fmt::Debug + Send + Sync {
    /// Does the work, or fails shortly before `deadline`.
    fn complete(self: Box<Self>, deadline: Deadline) -> BoxFuture<'static, Result<(), AdminError>>;
}

/// Error of an operator API call.
#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    /// `name` is empty if it must not be echoed; `location` is empty if the request has only one
    /// subject.
    #[error("{}", with_location(location, not_found_message(kind, name)))]
    NotFound {
        kind: &'static str,
        name: String,
        location: String,
    },
    /// The caller is rejected.
    #[error(transparent)]
    Auth(#[from] AuthError),
    /// The request is invalid.
    #[error("{}", summary(.0))]
    Invalid(Vec<Violation>),
    /// The request is valid, but the current state does not allow it.
    #[error("{message}")]
    FailedPrecondition {
        code: ErrorCode,
        message: String,
        violations: Vec<Violation>,
    },
    /// A node or edge needed for the call is unreachable.
    #[error("{message}")]
    Unreachable { code: ErrorCode, message: String },
    #[error("{message}")]
    Exists { code: ErrorCode, message: String },
    #[error("{} was modified concurrently", .0.resource)]
    Conflict(Box<EditConflict>),
    /// A write cannot be prepared yet. The store completes the work and prepares it again, so no client sees this.
    #[error("internal error")]
    Deferred(Box<dyn Prerequisite>),
    #[error("too many concurrent writes to the same resources; try again")]
    Contention,
    #[error("revision {0} is no longer available; list again and resume from there")]
    RevisionGone(u64),
    #[error("{0}")]
    Exhausted(&'static str),
    #[error("{0}")]
    DiskFull(String),
    #[error("the control plane has no leader with a quorum; try again")]
    NoLeader,
    #[error(
        "deadline exceeded; repeat the call with the same idempotency key to learn its outcome"
    )]
    Deadline,
    #[error("the node is shutting down")]
    Shutdown,
    #[error("internal error")]
    Read(#[from] ReadError),
    #[error("internal error")]
    Random(#[from] RandomError),
    #[error("internal error")]
    Sign(#[from] tidegate_view::SignError),
    #[error("internal error")]
    Key(#[from] KeyError),
    /// The detail is only logged.
    #[error("internal error")]
    Internal(String),
}

impl AdminError {
    /// Returns an error for one invalid field.
    pub fn field(path: &str, expected: &str) -> Self {
        Self::Invalid(vec![Violation::new(path, "", expected)])
    }

    /// Returns a failed-precondition error.
    pub fn precondition(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::FailedPrecondition {
            code,
            message: message.into(),
            violations: Vec::new(),
        }
    }

    /// Returns the error for a repeated call whose secret came from an earlier cluster key. `created` names what it has created.
    pub fn secret_of_earlier_key(created: &str) -> Self {
        let message = format!(
            "this call has already created {created}, whose secret cannot be shown again after a rotation of the cluster's \
             secrets: revoke it, and create another with a new idempotency key"
        );
        Self::precondition(ErrorCode::IdempotencyKeyReused, message)
    }

    /// Returns a failed-precondition error with violations.
    pub fn precondition_with(
        code: ErrorCode,
        what: impl std::fmt::Display,
        violations: Vec<Violation>,
    ) -> Self {
        let message = match violations.as_slice() {
            [only] => format!("{what}: {only}"),
            many => format!("{what} for {} reasons", many.len()),
        };
        Self::FailedPrecondition {
            code,
            message,
            violations,
        }
    }

    /// Converts the error for a write that may have been committed, so that it does not imply
    /// failure.
    pub(crate) fn into_outcome_unknown(self) -> Self {
        match self {
            Self::NoLeader | Self::DiskFull(_) => Self::Deadline,
            other => other,
        }
    }

    /// Prefixes the error with its location in the request, unless that is empty.
    pub fn at(self, location: &str) -> Self {
        match self {
            Self::NotFound { kind, name, .. } => Self::NotFound {
                kind,
                name,
                location: location.to_owned(),
            },
            Self::Invalid(violations) => {
                let violations = violations.into_iter();
                Self::Invalid(violations.map(|one| one.under(location)).collect())
            }
            Self::FailedPrecondition {
                code,
                message,
                violations,
            } => Self::FailedPrecondition {
                code,
                message: with_location(location, message),
                violations,
            },
            Self::Exists { code, message } => Self::Exists {
                code,
                message: with_location(location, message),
            },
            // The other variants have no location.
            other => other,
        }
    }

    pub fn not_found(kind: &'static str, name: &str) -> Self {
        Self::NotFound {
            kind,
            name: name.chars().take(128).collect(),
            location: String::new(),
        }
    }

    /// Converts a rejection by the state machine.
    pub fn from_rejection(code: &str, message: &str, path: &str) -> Self {
        let message = tidegate_state::display_message(message);
        let exists = |code| Self::Exists {
            code,
            message: message.to_owned(),
        };
        match code {
            code::NAME_TAKEN => exists(ErrorCode::NameTaken),
            code::PLAN_ID_TAKEN => exists(ErrorCode::PlanIdTaken),
            code::CLAIM_TAKEN => exists(ErrorCode::ClaimTaken),
            code::CLIENT_ID_TAKEN => exists(ErrorCode::ClientIdTaken),
            code::KEY_TAKEN => exists(ErrorCode::KeyTaken),
            code::IDEMPOTENCY_KEY_REUSED => {
                Self::precondition(ErrorCode::IdempotencyKeyReused, message)
            }
            code::NOT_FOUND => Self::precondition(ErrorCode::NotFound, message),
            code::PLAN_IN_USE => Self::precondition(ErrorCode::PlanInUse, message),
            code::ASSET_IN_USE => Self::precondition(ErrorCode::AssetInUse, message),
            code::LIMIT => Self::precondition(ErrorCode::Limit, message),
            code::TOKEN_UNFIT => Self::precondition(ErrorCode::TokenUnfit, message),
            code::TOKEN_USED_UP => Self::precondition(ErrorCode::TokenUsedUp, message),
            code::REVOKED => Self::precondition(ErrorCode::Revoked, message),
            code::FEATURE_LEVEL => Self::precondition(ErrorCode::FeatureLevel, message),
            // Any other rejection should have been caught before proposing.
            _ => Self::Internal(format!("rejected with {code} at {path}: {message}")),
        }
    }

    fn kind(&self) -> ErrorKind {
        match self {
            Self::NotFound { .. } => ErrorKind::NotFound,
            Self::Auth(error) => error.kind(),
            Self::Invalid(_) => ErrorKind::InvalidArgument,
            Self::FailedPrecondition { .. } => ErrorKind::FailedPrecondition,
            Self::Exists { .. } => ErrorKind::AlreadyExists,
            Self::Conflict(_) | Self::Contention => ErrorKind::Conflict,
            Self::RevisionGone(_) => ErrorKind::OutOfRange,
            Self::Exhausted(_) | Self::DiskFull(_) => ErrorKind::ResourceExhausted,
            Self::NoLeader | Self::Shutdown | Self::Unreachable { .. } => ErrorKind::Unavailable,
            Self::Deadline => ErrorKind::DeadlineExceeded,
            Self::Read(_)
            | Self::Random(_)
            | Self::Sign(_)
            | Self::Key(_)
            | Self::Deferred(_)
            | Self::Internal(_) => ErrorKind::Internal,
        }
    }

    /// Returns the stable, machine-readable error code.
    fn code(&self) -> ErrorCode {
        match self {
            Self::NotFound { .. } => ErrorCode::NotFound,
            Self::Auth(error) => error.code(),
            Self::Invalid(_) => ErrorCode::Invalid,
            Self::FailedPrecondition { code, .. }
            | Self::Exists { code, .. }
            | Self::Unreachable { code, .. } => *code,
            Self::Conflict(_) => ErrorCode::EtagConflict,

            Self::Contention => ErrorCode::Contention,
            Self::RevisionGone(_) => ErrorCode::RevisionGone,
            Self::Exhausted(_) => ErrorCode::Exhausted,
            Self::DiskFull(_) => ErrorCode::DiskFull,
            Self::NoLeader => ErrorCode::NoLeader,
            Self::Deadline => ErrorCode::Deadline,
            Self::Shutdown => ErrorCode::Shutdown,
            Self::Read(_)
            | Self::Random(_)
            | Self::Sign(_)
            | Self::Key(_)
            | Self::Deferred(_)
            | Self::Internal(_) => ErrorCode::Internal,
        }
    }
}

impl From<AdminError> for Status {
    fn from(error: AdminError) -> Self {
        let (kind, code, message) = (error.kind(), error.code(), error.to_string());
        match error {
            AdminError::Invalid(violations) => status::invalid(code, &message, &violations),
            AdminError::FailedPrecondition { violations, .. } if !violations.is_empty() => {
                status::failed_precondition(code, &message, &violations)
            }
            AdminError::Conflict(conflict) => status::conflict(
                &message,
                &status::Conflict {
                    current: conflict.current,
                    yours: conflict.expected_etag,
                    changes: conflict.changes,
                },
            ),
            AdminError::Internal(detail) => {
                tracing::error!(detail, "admin call failed");
                status::error(kind, code, &message)
            }
            other => {
                if kind == ErrorKind::Internal {
                    let cause = std::error::Error::source(&other).map(ToString::to_string);
                    tracing::error!(cause, "admin call failed");
                }
                status::error(kind, code, &message)
            }
        }
    }
}

impl From<Violation> for AdminError {
    fn from(violation: Violation) -> Self {
        Self::Invalid(vec![violation])
    }
}

impl From<AccessError> for AdminError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Read(error) => Self::Read(error),
            AccessError::Denied(message) => Self::Auth(AuthError::Denied(message)),
        }
    }
}

impl From<PasswordError> for AdminError {
    fn from(error: PasswordError) -> Self {
        Self::Internal(error.to_string())
    }
}

impl From<SealError> for AdminError {
    fn from(error: SealError) -> Self {
        Self::Internal(error.to_string())
    }
}

impl From<ProposeError> for AdminError {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NoLeader => Self::NoLeader,
            ProposeError::Timeout => Self::Deadline,
            ProposeError::Shutdown => Self::Shutdown,
            ProposeError::DiskFull(reason) => Self::DiskFull(reason),
            ProposeError::TooLarge { .. } => {
                Self::precondition(ErrorCode::TooLarge, error.to_string())
            }
            // Only during a rolling upgrade, when this node is newer than the leader.
            ProposeError::LevelTooNew { .. } | ProposeError::Rejected(_) => {
                Self::precondition(ErrorCode::FeatureLevel, error.to_string())
            }
            ProposeError::Reply(_) => Self::Internal(format!("proposal failed: {error}")),
        }
    }
}

impl From<ReadIndexError> for AdminError {
    fn from(error: ReadIndexError) -> Self {
        match error {
            ReadIndexError::NoLeader => Self::NoLeader,
            ReadIndexError::Timeout => Self::Deadline,
            ReadIndexError::Shutdown => Self::Shutdown,
        }
    }
}

/// Prefixes a message with a location in the request.
fn with_location(location: &str, message: String) -> String {
    match location {
        "" => message,
        location => format!("{location}: {message}"),
    }
}

fn not_found_message(kind: &str, name: &str) -> String {
    match name {
        "" => format!("there is no such {kind}"),
        name => format!("{kind} {name:?} does not exist"),
    }
}

fn summary(violations: &[Violation]) -> String {
    match violations {
        [only] => only.to_string(),
        many => format!("the input has {} errors", many.len()),
    }
}

impl From<MembershipChangeError> for AdminError {
    fn from(error: MembershipChangeError) -> Self {
        match error {
            MembershipChangeError::Rejected(message) => {
                Self::precondition(ErrorCode::MembersUnchanged, message)
            }
            MembershipChangeError::NoLeader => Self::NoLeader,
            MembershipChangeError::Shutdown => Self::Shutdown,
            MembershipChangeError::Unknown(_) => {
                Self::precondition(ErrorCode::MembersUnknown, error.to_string())
            }
        }
    }
}
