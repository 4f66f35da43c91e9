//! The interface between the server and the code that handles requests.

use std::{future::Future, net::SocketAddr, rc::Rc, sync::Arc};

use tidegate_policy::budget::Budgets;

use super::{rejection::Rejection, slots::ConnectionSlot};
use crate::{
    message::{Request, RequestParts, Response},
    tls::TlsInfo,
    upstream::UpgradedIo,
};

/// Handles requests. One instance serves all connections of one worker thread.
///
/// Requests are normalised across protocols: `uri` is the origin form (path and query, or `*`),
/// `Host` is present except in HTTP/1.0 and agrees with the authority, and cookies are one field.
/// The future is dropped if the client disconnects.
pub trait Handler: 'static {
    /// Handles one request.
    fn handle(
        &self,
        request: Request,
        connection: &Rc<ConnectionInfo>,
    ) -> impl Future<Output = Reply>;

    /// Returns the budgets that count the connections of clients.
    fn budgets(&self) -> Budgets {
        Budgets::default()
    }

    /// Called on the worker's runtime before the first connection, to start background work.
    fn start(self: Rc<Self>) {}

    /// Called when a message or connection is rejected before it reaches the handler.
    fn rejected(&self, _reason: Rejection) {}

    /// Called besides [`Handler::rejected`] if the message has a method and a path. Nothing in `request` is normalised.
    fn rejected_request(
        &self,
        _reason: Rejection,
        _request: &RequestParts,
        _connection: &ConnectionInfo,
    ) {
    }

    /// Called when a connection opens (`true`) or closes (`false`).
    fn connection_changed(&self, _opened: bool) {}

    /// Called when the worker begins to drain, so that endless responses can end.
    fn drain(&self) {}

    /// Whether it has background work that a draining worker must wait for.
    fn is_busy(&self) -> bool {
        false
    }
}

/// Metadata of a client connection.
#[derive(Debug)]
pub struct ConnectionInfo {
    /// The client's address.
    pub remote: SocketAddr,
    /// The address the client connected to.
    pub local: SocketAddr,
    /// TLS session details; `None` for plaintext.
    pub tls: Option<TlsInfo>,
    /// Names the bind that accepted the connection: `http` or `https`.
    pub server_id: &'static str,
    /// Its place in the budget of connections.
    pub slot: ConnectionSlot,
    /// The port of a Gateway that has accepted the connection; `None` on the edge's own listeners.
    pub gateway: Option<Arc<GatewayPort>>,
}

/// A port of a Gateway.
#[derive(Debug, PartialEq, Eq)]
pub struct GatewayPort {
    /// The ID of the Gateway.
    pub gateway: Box<str>,
    /// The port to which clients connect. The edge may bind another one.
    pub port: u16,
}

/// The handler's response to a request. Boxed because it is moved often.
#[derive(Debug)]
pub enum Reply {
    /// An ordinary response; its body streams.
    Response(Box<Response>),
    /// The upstream agreed to switch protocols: after this head, bytes are copied both ways.
    Upgrade {
        /// Status 101 with the upstream's response headers, without a body.
        response: Box<Response>,
        /// The upstream's side of the connection.
        upstream: Box<UpgradedIo>,
    },
}
