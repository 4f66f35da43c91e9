//! Reasons for which connections close.

use tidegate_edge_core::outcome::Outcome;
use tidegate_kafka_rewrite::FatalRequestError;

use crate::{authentication::AuthError, frames::FrameError};

/// Defines the close reasons and their metric labels.
macro_rules! close_reasons {
    ($($(#[$doc:meta])* $name:ident = $text:literal;)*) => {
        /// Why a connection that was routed to an API closed.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum CloseReason {
            $($(#[$doc])* $name,)*
        }

        impl CloseReason {
            /// All reasons, in order.
            pub(crate) const ALL: [Self; [$($text),*].len()] = [$(Self::$name),*];

            /// Returns the metric label.
            pub(crate) const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)*
                }
            }
        }
    };
}

// `cargo xtask docs` lists the reasons that are errors in `docs/reference/errors.md`.
close_reasons! {
    /// The client closed the connection. This is not an error.
    Complete = "complete";
    /// The client's connection failed, or closed in the middle of a frame.
    Broken = "broken";
    /// The idle timeout elapsed. This is not an error.
    Idle = "idle";
    /// The client uses another protocol.
    NotKafka = "no_kafka";
    /// A frame is longer than allowed.
    FrameLength = "frame_length";
    /// The client was too slow to send or read a frame.
    SlowFrame = "slow_frame";
    /// A request is malformed or of an unknown type.
    Unreadable = "unreadable_request";
    /// The client did not authenticate in time.
    AuthTimeout = "authentication_timeout";
    /// The client's credentials match no plan.
    Credentials = "credentials";
    /// The client requested a mechanism that no plan supports.
    Mechanism = "mechanism";
    /// The client violated the SASL protocol.
    SaslOrder = "sasl_order";
    /// The authentication backend was unavailable.
    AuthUnavailable = "undecided";
    /// A policy rejected the client, or could not be applied.
    Policy = "policy";
    /// A connection rate limit or the API's connection limit was reached.
    ConnectionLimit = "connection_limit";
    /// A frame waited too long for the API's share of memory.
    Overloaded = "overloaded";
    /// The client waited too long for a quota that its other connections had exceeded.
    Quota = "quota";
    /// A produce request with `acks=0` was denied, so no response can report it.
    Denied = "denied";
    /// No broker could be reached.
    ClusterUnreachable = "cluster_unreachable";
    /// The login to the cluster failed.
    Login = "cluster_login";
    /// The broker closed the connection, or sent a malformed response.
    ClusterBroken = "cluster_broken";
    /// The broker did not respond in time.
    ClusterTimeout = "cluster_timeout";
    /// The client did not re-authenticate in time.
    Expired = "expired";
    /// The client's key, subscription or plan is gone.
    Revoked = "revoked";
    /// The API was redeployed with other rules, which the client gets by reconnecting. This is not an error.
    Replaced = "replaced";
    /// The API was undeployed.
    Undeployed = "undeployed";
    /// The edge is shutting down. This is not an error.
    Stopped = "stopped";
}

impl CloseReason {
    /// Returns the class of a connection that closes for this reason.
    pub(crate) fn outcome(self) -> Outcome {
        match self {
            Self::Complete | Self::Idle | Self::Replaced | Self::Undeployed | Self::Stopped => {
                Outcome::Success
            }
            Self::Credentials
            | Self::Mechanism
            | Self::Policy
            | Self::ConnectionLimit
            | Self::Quota
            | Self::Denied
            | Self::Expired
            | Self::Revoked => Outcome::Rejected,
            Self::NotKafka
            | Self::FrameLength
            | Self::SlowFrame
            | Self::Unreadable
            | Self::AuthTimeout
            | Self::SaslOrder => Outcome::ClientError,
            Self::Broken => Outcome::Abandoned,
            Self::AuthUnavailable
            | Self::Overloaded
            | Self::ClusterUnreachable
            | Self::Login
            | Self::ClusterBroken
            | Self::ClusterTimeout => Outcome::Failed,
        }
    }

    /// Returns the access-log error key; `None` for a normal close.
    pub(crate) fn error_key(self) -> Option<String> {
        let is_normal = matches!(
            self,
            Self::Complete | Self::Idle | Self::Replaced | Self::Stopped
        );
        (!is_normal).then(|| format!("KAFKA_{}", self.as_str().to_ascii_uppercase()))
    }
}

impl From<&FrameError> for CloseReason {
    fn from(error: &FrameError) -> Self {
        match error {
            FrameError::Io(_) | FrameError::Truncated => Self::Broken,
            FrameError::WrongProtocol(_) => Self::NotKafka,
            FrameError::Length(_) => Self::FrameLength,
        }
    }
}

impl From<AuthError> for CloseReason {
    fn from(rejection: AuthError) -> Self {
        match rejection {
            AuthError::Credentials | AuthError::PrincipalChanged => Self::Credentials,
            AuthError::Mechanism => Self::Mechanism,
            AuthError::Protocol => Self::SaslOrder,
            AuthError::Unavailable => Self::AuthUnavailable,
            AuthError::PermissionsChanged => Self::Replaced,
        }
    }
}

impl From<FatalRequestError> for CloseReason {
    fn from(reason: FatalRequestError) -> Self {
        match reason {
            FatalRequestError::Unknown { .. } | FatalRequestError::Unreadable { .. } => {
                Self::Unreadable
            }
            FatalRequestError::RejectedWithoutAcks => Self::Denied,
        }
    }
}
