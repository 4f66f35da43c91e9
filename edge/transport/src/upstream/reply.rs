//! The response of an upstream.

use bytes::Bytes;

use super::{limit::ConnectionPermit, metrics::UpstreamConnectionGuard};
use crate::{io::Io, message::Response};

/// An upstream's response, boxed like [`crate::server::Reply`].
#[derive(Debug)]
pub struct UpstreamReply {
    /// The response with its end-to-end fields. Its body streams; it is empty if the protocol is switched.
    pub response: Box<Response>,
    /// The connection, if the upstream agreed to switch protocols (status 101).
    pub upgrade: Option<Box<UpgradedIo>>,
}

/// An upstream connection that no longer speaks HTTP.
pub struct UpgradedIo {
    pub(crate) io: Io,
    /// Bytes that arrived right after the response head.
    pub(crate) read: Bytes,
    /// Keeps the connection counted, in its pool and in metrics.
    pub(crate) guards: Option<(ConnectionPermit, UpstreamConnectionGuard)>,
}

impl std::fmt::Debug for UpgradedIo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UpgradedIo")
            .field("read_bytes", &self.read.len())
            .finish_non_exhaustive()
    }
}
