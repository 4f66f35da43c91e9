//! Classifies a request: at its response head, and if that is a success, at the end of its body or tunnel.

use http::{HeaderName, StatusCode};
use http_body::Body as _;
use tidegate_edge_core::{
    error_keys,
    outcome::{GRPC_DEADLINE_EXCEEDED, GRPC_UNIMPLEMENTED, Outcome},
};
use tidegate_edge_transport::{
    body::{BodyEnd, BodyError},
    server::Reply,
};
use tidegate_policy::{Failure, Headers};

static GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");

/// An outcome, with its error key if no [`Failure`] has one.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Class {
    pub(super) outcome: Outcome,
    pub(super) error_key: Option<&'static str>,
}

impl Class {
    /// The client has disconnected before the response was complete.
    pub(super) const CLIENT_ABORTED: Self =
        Self::new(Outcome::Abandoned, error_keys::CLIENT_ABORTED);
    /// The endpoint has aborted its response after the head.
    pub(super) const UPSTREAM_ABORTED: Self =
        Self::new(Outcome::Failed, error_keys::UPSTREAM_ABORTED);
    /// The endpoint has closed its WebSocket with the code of a server error.
    pub(super) const WEBSOCKET_FAILED: Self =
        Self::new(Outcome::Failed, error_keys::WEBSOCKET_SERVER_ERROR);
    /// The client's access was withdrawn during the response.
    pub(super) const WITHDRAWN: Self =
        Self::new(Outcome::Rejected, error_keys::NO_LONGER_AUTHORIZED);
    /// No API matches the request.
    pub(super) const UNMATCHED: Self = Self {
        outcome: Outcome::Rejected,
        error_key: None,
    };

    const fn new(outcome: Outcome, error_key: &'static str) -> Self {
        Self {
            outcome,
            error_key: Some(error_key),
        }
    }

    /// Classifies a response head. `is_own` tells whether no endpoint was called.
    #[inline]
    pub(super) fn of_head(reply: &Reply, failure: Option<&Failure>, is_own: bool) -> Self {
        let Reply::Response(response) = reply else {
            return Self::default();
        };
        if failure.is_some_and(|failure| failure.key.as_deref() == Some(error_keys::CLIENT_ABORTED))
        {
            return Self::CLIENT_ABORTED;
        }
        // A response template can give a failure any status.
        let status = failure.map_or(response.status, |failure| {
            failure.status.max(response.status)
        });
        let outcome = Outcome::of_status(status.as_u16(), is_own || failure.is_some());
        // A gRPC response without a message has its status in the head.
        if outcome == Outcome::Success
            && response.body.is_end_stream()
            && let Some(code) = response.headers.find(&GRPC_STATUS)
        {
            return Self::of_grpc_status(code);
        }
        Self {
            outcome,
            error_key: None,
        }
    }

    /// Classifies the response head of an endpoint.
    pub(super) fn of_response(status: StatusCode, headers: &Headers) -> Self {
        match (
            Outcome::of_status(status.as_u16(), false),
            headers.find(&GRPC_STATUS),
        ) {
            (Outcome::Success, Some(code)) => Self::of_grpc_status(code),
            (outcome, _) => Self {
                outcome,
                error_key: None,
            },
        }
    }

    /// Whether the endpoint has failed; `None` if the outcome says nothing about it.
    pub(super) fn has_failed(self) -> Option<bool> {
        match self.outcome {
            Outcome::Success | Outcome::ClientError => Some(false),
            // Any client can cause these, with an unknown method or a short deadline.
            Outcome::Failed
                if matches!(
                    self.error_key,
                    Some(GRPC_UNIMPLEMENTED | GRPC_DEADLINE_EXCEEDED)
                ) =>
            {
                None
            }
            Outcome::Failed => Some(true),
            Outcome::Rejected | Outcome::Abandoned => None,
        }
    }

    pub(super) fn of_end(end: BodyEnd<'_>) -> Self {
        match end {
            BodyEnd::Complete => Self::default(),
            BodyEnd::Trailers(trailers) => trailers
                .get(&GRPC_STATUS)
                .map_or_else(Self::default, |code| Self::of_grpc_status(code.as_bytes())),
            BodyEnd::Abandoned
            | BodyEnd::Failed(BodyError::ClientAborted | BodyError::ClientTimeout(_)) => {
                Self::CLIENT_ABORTED
            }
            BodyEnd::Failed(BodyError::Withdrawn) => Self::WITHDRAWN,
            BodyEnd::Failed(BodyError::DeadlineExceeded(_) | BodyError::UpstreamTimeout(_)) => {
                Self::new(Outcome::Failed, error_keys::REQUEST_TIMEOUT)
            }
            BodyEnd::Failed(BodyError::RequestTooLarge) => {
                Self::new(Outcome::Rejected, error_keys::TOO_LARGE_DURING_RESPONSE)
            }
            BodyEnd::Failed(_) => Self::UPSTREAM_ABORTED,
        }
    }

    fn of_grpc_status(code: &[u8]) -> Self {
        let (outcome, error_key) = Outcome::of_grpc_status(code);
        Self { outcome, error_key }
    }
}

pub(super) fn status(reply: &Reply) -> StatusCode {
    match reply {
        Reply::Response(response) => response.status,
        Reply::Upgrade { response, .. } => response.status,
    }
}
