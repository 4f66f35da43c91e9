//! The response of an upstream.

use std::pin::Pin;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite};

use super::metrics::UpstreamConnectionGuard;
use crate::{io::Io, message::Response, time_limit::TimeLimit, withdrawal::Withdrawal};

/// An upstream's response, boxed like [`crate::server::Reply`].
#[derive(Debug)]
pub struct UpstreamReply {
    /// The response with its end-to-end fields. Its body streams; it is empty if the protocol is switched.
    pub response: Box<Response>,
    /// The connection, if the upstream agreed to switch protocols (status 101).
    pub upgrade: Option<Box<UpgradedIo>>,
}

/// The other side of a client's connection that no longer speaks HTTP.
pub struct UpgradedIo {
    pub(crate) peer: UpgradedPeer,
    pub(crate) tap: Option<TunnelTap>,
    /// Ends a tunnel to an upstream.
    pub withdrawal: Option<Withdrawal>,
}

/// What happens in a tunnel. The failures mean something only if it carries a WebSocket.
#[derive(Debug, Clone, Copy)]
pub enum TunnelEvent {
    /// Bytes were read from the client.
    FromClient(u64),
    /// Bytes were written to the client.
    ToClient(u64),
    /// The upstream has disconnected first, without a close frame.
    UpstreamAborted,
    /// The upstream has sent a close frame with the code of a server error.
    UpstreamFailed,
    /// The client's access was withdrawn.
    Withdrawn,
    /// Both sides were idle for too long.
    TimedOut(TimeLimit),
}

pub(crate) type TunnelTap = Box<dyn FnMut(TunnelEvent)>;

pub(crate) enum UpgradedPeer {
    Upstream {
        io: Io,
        /// Bytes that arrived right after the response head.
        read: Bytes,
        /// Keeps the connection counted, in its API's share and in metrics.
        guard: UpstreamConnectionGuard,
        /// How long the upstream may be idle.
        pause: TimeLimit,
    },
    Local(Box<LocalProtocol>),
}

type LocalProtocol =
    dyn FnOnce(Box<dyn ClientStream>, BytesMut) -> Pin<Box<dyn Future<Output = ()>>>;

/// The connection of a client, or its HTTP/2 stream.
pub trait ClientStream: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> ClientStream for T {}

impl UpgradedIo {
    pub(crate) fn new(peer: UpgradedPeer) -> Self {
        Self {
            peer,
            tap: None,
            withdrawal: None,
        }
    }

    /// Calls `tap` for every event, after the earlier ones, and drops it when the tunnel ends.
    pub fn tap(&mut self, mut tap: impl FnMut(TunnelEvent) + 'static) {
        self.tap = Some(match self.tap.take() {
            None => Box::new(tap),
            Some(mut earlier) => Box::new(move |event| {
                earlier(event);
                tap(event);
            }),
        });
    }

    /// Makes the edge itself the other side. Once the response head is sent, `serve` gets the client's stream and
    /// the bytes that were already read from it. It must apply its own timeouts.
    pub fn local<F: Future<Output = ()> + 'static>(
        serve: impl FnOnce(Box<dyn ClientStream>, BytesMut) -> F + 'static,
    ) -> Self {
        Self::new(UpgradedPeer::Local(Box::new(|client, read| {
            Box::pin(serve(client, read))
        })))
    }
}

impl std::fmt::Debug for UpgradedIo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UpgradedIo").finish_non_exhaustive()
    }
}
