//! Why a body is incomplete.

use tidegate_policy::budget::Shed;

use crate::h1::ChunkError;
use crate::server::Rejection;
use crate::time_limit::TimeLimit;

/// Error reading a body.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// The client closed its connection or reset its stream.
    #[error("the client disconnected")]
    ClientAborted,
    /// The upstream closed its connection or reset its stream.
    #[error("the upstream disconnected")]
    UpstreamAborted,
    /// The body exceeds its size limit.
    #[error("the body is larger than {bytes_max} bytes")]
    TooLarge {
        /// The limit that was exceeded.
        bytes_max: u64,
    },
    /// The request exceeded its size limit after this response had begun.
    #[error("the request is too large")]
    RequestTooLarge,
    /// The client has paused, or has been sending, for too long.
    #[error("the client's body timed out: {0}")]
    ClientTimeout(TimeLimit),
    /// The upstream has paused for too long.
    #[error("the upstream's body timed out: {0}")]
    UpstreamTimeout(TimeLimit),
    /// The framing of the body breaks the protocol.
    #[error("malformed body")]
    Malformed(#[source] ChunkError),
    /// An HTTP/2 error.
    #[error("HTTP/2 stream failed")]
    Http2(#[source] hyper::Error),
    /// The socket failed.
    #[error("connection failed")]
    Io(#[source] std::io::Error),
    /// The body does not fit into its API's share of memory.
    #[error(transparent)]
    Shed(#[from] Shed),
    /// The client's access was withdrawn.
    #[error("the client's access was withdrawn")]
    Withdrawn,
    /// The time for the whole body is over.
    #[error("the body did not end in time: {0}")]
    DeadlineExceeded(TimeLimit),
}

impl BodyError {
    /// Returns the limit that has expired, if that is the error.
    pub fn time_limit(&self) -> Option<TimeLimit> {
        match self {
            Self::ClientTimeout(limit)
            | Self::UpstreamTimeout(limit)
            | Self::DeadlineExceeded(limit) => Some(*limit),
            _ => None,
        }
    }

    /// Returns the rejection to send to the client, if its own body caused the error.
    pub fn rejection(&self) -> Option<Rejection> {
        match self {
            BodyError::TooLarge { .. } | BodyError::RequestTooLarge => {
                Some(Rejection::BodyTooLarge)
            }
            BodyError::ClientTimeout(_) => Some(Rejection::BodyTimeout),
            BodyError::Malformed(_) => Some(Rejection::Chunk),
            BodyError::ClientAborted
            | BodyError::UpstreamAborted
            | BodyError::Http2(_)
            | BodyError::Io(_)
            | BodyError::Shed(_)
            | BodyError::UpstreamTimeout(_)
            | BodyError::DeadlineExceeded(_)
            | BodyError::Withdrawn => None,
        }
    }
}
