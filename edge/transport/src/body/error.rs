//! Why a body is incomplete.

use tidegate_policy::budget::Shed;

use crate::h1::ChunkError;
use crate::server::Rejection;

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
    /// No data arrived before the timeout.
    #[error("timed out reading the body")]
    Timeout,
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
    #[error("the body did not end in time")]
    DeadlineExceeded,
}

impl BodyError {
    /// Returns the rejection to send to the client, if its own body caused the error.
    pub fn rejection(&self) -> Option<Rejection> {
        match self {
            BodyError::TooLarge { .. } | BodyError::RequestTooLarge => {
                Some(Rejection::BodyTooLarge)
            }
            BodyError::Timeout => Some(Rejection::BodyTimeout),
            BodyError::Malformed(_) => Some(Rejection::Chunk),
            BodyError::ClientAborted
            | BodyError::UpstreamAborted
            | BodyError::Http2(_)
            | BodyError::Io(_)
            | BodyError::Shed(_)
            | BodyError::DeadlineExceeded
            | BodyError::Withdrawn => None,
        }
    }
}
