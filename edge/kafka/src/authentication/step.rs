//! The outcomes of one authentication step.

use std::time::Duration;

use tidegate_kafka_codec::{Frame, RequestHead};

use super::plan_resolver::AuthenticatedClient;

/// Result of processing one client frame.
#[derive(Debug)]
pub(crate) enum AuthStep {
    /// An `ApiVersions` request, which is independent of authentication.
    Versions(RequestHead),
    /// Send this response; the exchange continues.
    Respond(Frame),
    /// The client is authenticated.
    Authenticated {
        response: Option<Frame>,
        client: Box<AuthenticatedClient>,
    },
    /// The client is rejected: after `delay`, send the response and close.
    Rejected {
        response: Option<Frame>,
        delay: Duration,
        reason: AuthError,
    },
}

/// Why a client is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AuthError {
    #[error("the client's credentials match no plan")]
    Credentials,
    #[error("the client requested a SASL mechanism that no plan supports")]
    Mechanism,
    #[error("the client violated the SASL protocol")]
    Protocol,
    /// Retryable: the client gets no error that would make it give up.
    #[error("authentication backend unavailable")]
    Unavailable,
    #[error("the client re-authenticated as a different principal")]
    PrincipalChanged,
    /// The client is valid, but the policy decisions for its connection are stale; it gets its new
    /// permissions when it reconnects.
    #[error("the client's permissions have changed")]
    PermissionsChanged,
}
