//! Why a request got no response from an upstream.

use tidegate_net::ForbiddenAddress;
use tidegate_policy::budget::{Resource, Shed};

use crate::{body::BodyError, h1::HeadError, time_limit::TimeLimit};

/// A request that got no response. What a client sees of it is decided elsewhere.
#[derive(Debug, thiserror::Error)]
pub enum UpstreamError {
    /// The name did not resolve to an address.
    #[error("cannot resolve the upstream's name")]
    Resolve(#[source] std::io::Error),
    /// The name resolves only to addresses that this target may not call.
    #[error("calls to {0} are not allowed")]
    Forbidden(std::net::IpAddr),
    /// No address accepted a connection.
    #[error("cannot connect to the upstream")]
    Connect(#[source] std::io::Error),
    /// The outbound proxy failed to connect.
    #[error("the proxy did not connect to the upstream")]
    Proxy(#[from] super::ProxyError),
    /// The TLS handshake failed, or the certificate was not accepted.
    #[error("TLS handshake with the upstream failed")]
    Tls(#[source] std::io::Error),
    /// A timeout expired.
    #[error("the upstream timed out ({0}): {1}")]
    Timeout(TimeoutPhase, TimeLimit),
    /// The API has no connection or memory left, or no connection to the target became free in time.
    #[error(transparent)]
    Shed(#[from] Shed),
    /// The connection failed before the response head.
    #[error("connection to the upstream failed")]
    Io(#[source] std::io::Error),
    /// The upstream closed the connection without responding.
    #[error("the upstream closed the connection without a response")]
    Closed,
    /// The response breaks the protocol.
    #[error("malformed response")]
    Protocol(#[source] HeadError),
    /// An HTTP/2 error.
    #[error("HTTP/2 exchange with the upstream failed")]
    Http2(#[source] hyper::Error),
    /// The request cannot be written: a method, target or length that the protocol cannot carry.
    #[error("cannot encode the request: {0}")]
    Request(&'static str),
    /// The client's request body failed while it was being forwarded.
    #[error("the request body failed")]
    RequestBody(#[source] BodyError),
}

/// The phase in which a timeout expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeoutPhase {
    /// Name lookup, TCP connection or TLS handshake.
    Connect,
    /// The response head.
    Read,
}

impl std::fmt::Display for TimeoutPhase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            TimeoutPhase::Connect => "connecting",
            TimeoutPhase::Read => "waiting for the response",
        })
    }
}

impl UpstreamError {
    pub(super) fn connect_timeout(time: std::time::Duration) -> Self {
        Self::Timeout(TimeoutPhase::Connect, TimeLimit::connect(time))
    }

    /// Whether no connection was obtained, so that the upstream has certainly not processed the request.
    pub fn is_connect_failure(&self) -> bool {
        matches!(
            self,
            Self::Resolve(_)
                | Self::Forbidden(_)
                | Self::Connect(_)
                | Self::Proxy(_)
                | Self::Tls(_)
                | Self::Timeout(TimeoutPhase::Connect, _)
                | Self::Shed(Shed(
                    Resource::EndpointConnections
                        | Resource::OpenFiles
                        | Resource::UpstreamConnections
                ))
        )
    }

    /// Whether this is a timeout (504), as opposed to another failure (502).
    pub fn is_timeout(&self) -> bool {
        matches!(self, UpstreamError::Timeout(..))
    }
}

impl From<ForbiddenAddress> for UpstreamError {
    fn from(ForbiddenAddress(address): ForbiddenAddress) -> Self {
        Self::Forbidden(address)
    }
}
