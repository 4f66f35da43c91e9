//! Authentication and authorisation errors, and their gRPC statuses.

use tidegate_control_access::AccessError;
use tidegate_model::ErrorKind;
use tonic::Status;

use crate::Role;

/// Error that rejects a caller.
#[derive(Debug, thiserror::Error)]
pub enum AuthError {
    #[error("a bearer token is required")]
    Missing,
    #[error("the bearer token is not valid")]
    Invalid,
    #[error("the bearer token has expired")]
    Expired,
    #[error("the token's user is disabled")]
    UserDisabled,
    #[error("the user name or the password is wrong")]
    LoginFailed,
    #[error("the login was rejected: {0}")]
    LoginRejected(String),
    /// A user lacks the right that the message names.
    #[error("{0}")]
    Denied(String),
    #[error("too many {0}; try again later")]
    RateLimited(&'static str),
    #[error("the token's role {0} does not permit this call")]
    Role(Role),
    #[error("a client certificate is required: join first")]
    CertificateMissing,
    #[error("the certificate does not belong to a joined edge")]
    CertificateInvalid,
    /// This node is behind the one that admitted the edge, the edge's record was pruned, or it
    /// joined after the backup from which the cluster was restored.
    #[error(
        "the edge is unknown to this node; if no other node knows it, it has to join again with a new token"
    )]
    IdentityUnknown,
    #[error("the identity was revoked; join again with a new token")]
    Revoked,
    #[error("no such method")]
    UnknownMethod,
    #[error("the node is busy; try again")]
    Overloaded,
    #[error("cannot verify tokens now")]
    Unreadable(#[from] tidegate_state::ReadError),
}

impl From<AccessError> for AuthError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Denied(message) => Self::Denied(message),
            AccessError::Read(error) => Self::Unreadable(error),
        }
    }
}

impl AuthError {
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Missing
            | Self::Invalid
            | Self::Expired
            | Self::UserDisabled
            | Self::LoginFailed
            | Self::LoginRejected(_)
            | Self::CertificateMissing
            | Self::CertificateInvalid
            | Self::IdentityUnknown => ErrorKind::Unauthenticated,
            Self::Role(_) | Self::Denied(_) | Self::Revoked | Self::UnknownMethod => {
                ErrorKind::PermissionDenied
            }
            Self::Overloaded | Self::RateLimited(_) => ErrorKind::ResourceExhausted,
            Self::Unreadable(_) => ErrorKind::Internal,
        }
    }

    /// Returns the stable, machine-readable error key.
    pub fn key(&self) -> &'static str {
        match self {
            Self::Missing => "TOKEN_MISSING",
            Self::Invalid => "TOKEN_INVALID",
            Self::Expired => "TOKEN_EXPIRED",
            Self::UserDisabled => "USER_DISABLED",
            Self::LoginFailed | Self::LoginRejected(_) => "LOGIN_FAILED",
            Self::Denied(_) => "PERMISSION_DENIED",
            Self::RateLimited(_) => "RATE_LIMITED",
            Self::Role(_) => "ROLE_INSUFFICIENT",
            Self::CertificateMissing => "CERTIFICATE_MISSING",
            Self::CertificateInvalid => "CERTIFICATE_INVALID",
            Self::IdentityUnknown => "IDENTITY_UNKNOWN",
            Self::Revoked => "REVOKED",
            Self::UnknownMethod => "METHOD_UNKNOWN",
            Self::Overloaded => "OVERLOADED",
            Self::Unreadable(_) => "TOKEN_UNREADABLE",
        }
    }

    pub fn status(&self) -> Status {
        if let Self::Unreadable(error) = self {
            tracing::error!(%error, "cannot read token");
        }
        tidegate_wire::status::error(self.kind(), self.key(), &self.to_string())
    }
}
