//! Why a body is incomplete.

use crate::h1::ChunkError;
use crate::server::Refusal;

/// Why a body ended before it was complete.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// The client closed its connection or reset its stream.
    #[error("the client went away")]
    ClientAborted,
    /// The upstream closed its connection or reset its stream.
    #[error("the upstream broke off")]
    UpstreamAborted,
    /// The body is larger than it may be.
    #[error("the body is larger than {bytes_max} bytes")]
    TooLarge {
        /// The limit that was passed.
        bytes_max: u64,
    },
    /// No byte came in time.
    #[error("the body stalled")]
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
}

impl BodyError {
    /// The refusal to answer a client with, if the client's own body was at fault.
    pub fn refusal(&self) -> Option<Refusal> {
        match self {
            BodyError::TooLarge { .. } => Some(Refusal::BodyTooLarge),
            BodyError::Timeout => Some(Refusal::BodyTimeout),
            BodyError::Malformed(_) => Some(Refusal::Chunk),
            BodyError::ClientAborted
            | BodyError::UpstreamAborted
            | BodyError::Http2(_)
            | BodyError::Io(_) => None,
        }
    }
}
