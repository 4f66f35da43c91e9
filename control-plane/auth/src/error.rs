//! Authentication and authorisation errors, and their gRPC statuses.

use tidegate_model::ErrorKind;
use tonic::Status;

use crate::Role;

/// Why a caller does not get through the gate.
#[derive(Debug, thiserror::Error)]
pub enum AuthError {
    #[error("a bearer token is needed")]
    Missing,
    #[error("the bearer token is not valid")]
    Invalid,
    #[error("the bearer token has expired")]
    Expired,
    #[error("the token has the role {0}, which may not do this")]
    Role(Role),
    #[error("a certificate is needed: join first")]
    CertificateMissing,
    #[error("the certificate is not of an edge that has joined")]
    CertificateInvalid,
    /// This node is behind the one that let the edge in, or the edge was forgotten, or has joined after the backup that
    /// the cluster is made of.
    #[error(
        "the edge is not known here; if no other node knows it, it has to join again with a new token"
    )]
    IdentityUnknown,
    #[error("the identity was revoked; join again with a new token")]
    Revoked,
    #[error("no such method")]
    UnknownMethod,
    #[error("the node is busy; try again")]
    Overloaded,
    #[error("tokens cannot be checked now")]
    Unreadable(#[source] tidegate_state::ReadError),
}

impl AuthError {
    fn kind(&self) -> ErrorKind {
        match self {
            Self::Missing
            | Self::Invalid
            | Self::Expired
            | Self::CertificateMissing
            | Self::CertificateInvalid
            | Self::IdentityUnknown => ErrorKind::Unauthenticated,
            Self::Role(_) | Self::Revoked | Self::UnknownMethod => ErrorKind::PermissionDenied,
            Self::Overloaded => ErrorKind::ResourceExhausted,
            Self::Unreadable(_) => ErrorKind::Internal,
        }
    }

    /// Stable name of the error for programs.
    fn key(&self) -> &'static str {
        match self {
            Self::Missing => "TOKEN_MISSING",
            Self::Invalid => "TOKEN_INVALID",
            Self::Expired => "TOKEN_EXPIRED",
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
            tracing::error!(%error, "token could not be read");
        }
        tidegate_wire::status::error(self.kind(), self.key(), &self.to_string())
    }
}
