//! A connection on its way from the listener to a worker.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use tidegate_edge_core::shares::Unrouted;

use crate::routes::PortTarget;

/// The listener on which a connection arrived.
#[derive(Debug, Clone)]
pub(crate) enum Ingress {
    /// The TLS listener.
    Tls,
    /// A plaintext port of one API or broker.
    Plain(PortTarget),
}

/// An accepted connection on its way to a worker.
#[derive(Debug)]
pub(crate) struct AcceptedConnection {
    pub(crate) stream: std::net::TcpStream,
    pub(crate) remote: SocketAddr,
    pub(crate) ingress: Ingress,
    pub(crate) unrouted: Unrouted,
    /// Held for the lifetime of the connection.
    pub(crate) _load: LoadGuard,
}

/// Guard that counts a connection towards its worker's load.
#[derive(Debug)]
pub(crate) struct LoadGuard(pub(crate) Arc<AtomicUsize>);

impl Drop for LoadGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
