//! How a request ends early, and the failures of a call to an endpoint as clients see them. Source: Gravitee APIM 4.6.

use bytes::Bytes;
use http::{HeaderValue, StatusCode, header::CONTENT_TYPE};
use tidegate_edge_core::{causes::error_chain, error_keys};
use tidegate_edge_transport::{body::BodyError, time_limit::TimeLimit, upstream::UpstreamError};
use tidegate_expression::Text;
use tidegate_policy::{BodyLimit, Failure};

use crate::error_response::NO_CONTEXT_PATH;

/// How a chain of steps ended a request early.
pub(super) enum Interruption {
    /// A step produced the response; nothing failed.
    Responded(Box<tidegate_policy::Response>),
    /// The client gets an error.
    Failed(Box<Failure>),
}

impl From<Box<Failure>> for Interruption {
    fn from(failure: Box<Failure>) -> Self {
        Self::Failed(failure)
    }
}

/// The response to a request that no entrypoint of its API serves, which is that for an unknown path.
pub(super) fn no_entrypoint() -> Interruption {
    Interruption::Responded(Box::new(tidegate_policy::Response {
        status: StatusCode::NOT_FOUND,
        headers: [(CONTENT_TYPE, HeaderValue::from_static("text/plain"))]
            .into_iter()
            .collect(),
        body: Bytes::from_static(NO_CONTEXT_PATH.as_bytes()),
    }))
}

/// The status recorded for a request whose client disconnected before the response. It is never
/// sent.
pub(super) fn client_closed_request() -> StatusCode {
    StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST)
}

pub(super) fn failure(
    status: StatusCode,
    key: &'static str,
    message: impl Into<Text>,
) -> Box<Failure> {
    Box::new(Failure::new(status).with_key(key).with_message(message))
}

/// The failure of a request whose target is not a valid URL.
pub(super) fn invalid_uri() -> Box<Failure> {
    let failure = Failure::new(StatusCode::BAD_REQUEST);
    Box::new(failure.with_cause("cannot build a valid URL for the endpoint"))
}

/// The failure of a request whose response did not begin in time.
pub(super) fn request_timeout(limit: TimeLimit) -> Box<Failure> {
    let failure = Failure::new(StatusCode::GATEWAY_TIMEOUT).with_key(error_keys::REQUEST_TIMEOUT);
    Box::new(failure.with_message("Request timeout").with_cause(limit))
}

pub(super) fn ambiguous_content() -> Box<Failure> {
    failure(
        StatusCode::BAD_REQUEST,
        error_keys::CONTENT_AMBIGUOUS,
        "The request body must be one valid JSON value",
    )
}

pub(super) fn no_endpoint() -> Box<Failure> {
    let failure = Failure::new(StatusCode::SERVICE_UNAVAILABLE);
    Box::new(failure.with_key(error_keys::NO_ENDPOINT_FOUND))
}

/// The failure of an endpoint that is unreachable or disconnected.
pub(super) fn connection_error() -> Failure {
    Failure::new(StatusCode::BAD_GATEWAY).with_key(error_keys::ENDPOINT_CONNECTION_ERROR)
}

/// The failure of a request whose access was withdrawn while it ran.
pub(super) fn withdrawn() -> Failure {
    Failure::new(StatusCode::UNAUTHORIZED).with_key(error_keys::NO_LONGER_AUTHORIZED)
}

/// The failure of an oversized request body, as defined by the policy that set the limit.
fn too_large(limit: Option<&BodyLimit>) -> Failure {
    limit.map_or_else(
        || Failure::new(StatusCode::PAYLOAD_TOO_LARGE),
        |limit| limit.failure.clone(),
    )
}

/// The failure of a request whose body cannot be read; `limit` is the size limit that a policy set.
///
/// Unless the request is shed, the status is 4xx, so that policies do not attribute it to the endpoint.
pub(super) fn body_failure(error: &BodyError, limit: Option<&BodyLimit>) -> Failure {
    match error {
        BodyError::TooLarge { .. } | BodyError::RequestTooLarge => too_large(limit),
        BodyError::Shed(shed) => (*shed).into(),
        BodyError::Withdrawn => withdrawn(),
        BodyError::ClientTimeout(_) | BodyError::DeadlineExceeded(_) => {
            Failure::new(StatusCode::REQUEST_TIMEOUT)
        }
        BodyError::Malformed(_) => Failure::new(StatusCode::BAD_REQUEST),
        BodyError::ClientAborted
        | BodyError::UpstreamAborted
        | BodyError::UpstreamTimeout(_)
        | BodyError::Http2(_)
        | BodyError::Io(_) => {
            Failure::new(client_closed_request()).with_key(error_keys::CLIENT_ABORTED)
        }
    }
}

/// The failure of a response whose body cannot be read.
pub(super) fn response_failure(error: BodyError) -> Box<Failure> {
    match error {
        BodyError::Shed(shed) => shed.into(),
        BodyError::DeadlineExceeded(limit) | BodyError::UpstreamTimeout(limit) => {
            request_timeout(limit)
        }
        BodyError::RequestTooLarge => Box::new(too_large(None)),
        error => Box::new(connection_error().with_cause(error)),
    }
}

/// Maps a failed call to the failure that the client sees; `limit` is the body size limit that a
/// policy set.
pub(super) fn upstream_failure(error: &UpstreamError, limit: Option<&BodyLimit>) -> Box<Failure> {
    let failure = match error {
        UpstreamError::RequestBody(error) => body_failure(error, limit),
        UpstreamError::Shed(shed) => (*shed).into(),
        error if error.is_timeout() => {
            Failure::new(StatusCode::GATEWAY_TIMEOUT).with_key(error_keys::REQUEST_TIMEOUT)
        }
        _ => connection_error(),
    };
    Box::new(failure.with_cause(error_chain(error)))
}
