//! Reasons for rejecting a downstream message or connection: a closed set, used as metric labels.

use http::StatusCode;

use crate::h1::HeadError;

/// A reason to reject a client's message or connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Rejection {
    /// The message head breaks the protocol or a limit.
    #[error("{0}")]
    Head(HeadError),
    /// A chunk header, chunk end or trailer section breaks the grammar or a limit.
    #[error("malformed chunk")]
    Chunk,
    /// The request body is larger than the limit.
    #[error("request body too large")]
    BodyTooLarge,
    /// The head did not arrive in time.
    #[error("head timed out")]
    HeadTimeout,
    /// The body stalled.
    #[error("body timed out")]
    BodyTimeout,
    /// The worker is at its connection limit.
    #[error("too many connections")]
    TooManyConnections,
    /// The client cancelled too many of its requests.
    #[error("too many abandoned requests")]
    AbandonedRequests,
    /// The TLS handshake failed or did not finish in time.
    #[error("TLS handshake failed")]
    TlsHandshake,
    /// A load balancer did not send the required PROXY protocol header.
    #[error("missing PROXY protocol header")]
    NoProxyHeader,
}

impl From<HeadError> for Rejection {
    fn from(error: HeadError) -> Rejection {
        Rejection::Head(error)
    }
}

impl Rejection {
    /// Returns the reason for a record.
    pub fn explanation(self) -> String {
        match self {
            Rejection::Head(HeadError::Target) => {
                format!(
                    "{self}: it has a segment `.` or `..`, `%00`, or a character or escape that is not valid in a URL"
                )
            }
            _ => self.to_string(),
        }
    }

    /// The stable, lower-case name used as a metric label.
    pub fn as_str(self) -> &'static str {
        match self {
            Rejection::Head(error) => error.as_str(),
            Rejection::Chunk => "chunk",
            Rejection::BodyTooLarge => "body_too_large",
            Rejection::HeadTimeout => "head_timeout",
            Rejection::BodyTimeout => "body_timeout",
            Rejection::TooManyConnections => "too_many_connections",
            Rejection::AbandonedRequests => "abandoned_requests",
            Rejection::TlsHandshake => "tls_handshake",
            Rejection::NoProxyHeader => "no_proxy_header",
        }
    }

    /// The status the client gets, where a status can still be sent (RFC 9110 §15.5, RFC 6585 §5).
    pub fn status(self) -> StatusCode {
        match self {
            Rejection::Head(error) => head_status(error),
            Rejection::BodyTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Rejection::HeadTimeout | Rejection::BodyTimeout => StatusCode::REQUEST_TIMEOUT,
            Rejection::TooManyConnections => StatusCode::SERVICE_UNAVAILABLE,
            Rejection::Chunk
            | Rejection::AbandonedRequests
            | Rejection::TlsHandshake
            | Rejection::NoProxyHeader => StatusCode::BAD_REQUEST,
        }
    }
}

fn head_status(error: HeadError) -> StatusCode {
    match error {
        HeadError::TargetTooLong => StatusCode::URI_TOO_LONG,
        HeadError::Version => StatusCode::HTTP_VERSION_NOT_SUPPORTED,
        HeadError::Connect => StatusCode::NOT_IMPLEMENTED,
        HeadError::TooLarge | HeadError::TooManyFields => {
            StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE
        }
        HeadError::Expectation => StatusCode::EXPECTATION_FAILED,
        HeadError::BareLineFeed
        | HeadError::BareCarriageReturn
        | HeadError::FirstLine
        | HeadError::Method
        | HeadError::Target
        | HeadError::FoldedLine
        | HeadError::FieldName
        | HeadError::FieldValue
        | HeadError::Host
        | HeadError::ContentLength
        | HeadError::TransferEncoding
        | HeadError::AmbiguousLength => StatusCode::BAD_REQUEST,
    }
}
