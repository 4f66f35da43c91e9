//! TCP listeners: accept connections, spawn their tasks, and drain on shutdown.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use tidegate_edge_core::{
    access_log::AccessLog, analytics::Collector, shares::UnroutedConnections,
};
use tidegate_edge_transport::{
    io::{configure_long_lived, listen},
    trusted_proxies::TrustedProxies,
};
use tidegate_policy::budget::{Budgets, Resource};
use tokio::{net::TcpListener, runtime::Runtime};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    connection::Server,
    live::LiveTcpConfig,
    metrics::{RejectReason, TcpMetrics},
};

/// Backoff after a failed accept: the usual cause is a lack of file descriptors, which takes time
/// to clear.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How long past the drain deadline the threads may take to exit.
const JOIN_SLACK: Duration = Duration::from_secs(2);

/// Time and connection limits for clients.
#[derive(Debug, Clone)]
pub struct TcpLimits {
    /// Timeout of a client's handshake, and of a PROXY protocol header before it.
    pub handshake_timeout: Duration,
    /// Time to reach an endpoint, all attempts included.
    pub connect_timeout: Duration,
    /// The total of connections that the data plane asks of the edge's budgets.
    pub connections_max: usize,
    /// Grace period for connections after their API is undeployed.
    pub retire_grace: Duration,
    /// Grace period for connections at shutdown.
    pub drain_timeout: Duration,
}

impl Default for TcpLimits {
    fn default() -> Self {
        Self {
            handshake_timeout: Duration::from_secs(10),
            connect_timeout: Duration::from_secs(30),
            retire_grace: Duration::from_secs(10),
            connections_max: 16 * 1024,
            drain_timeout: Duration::from_secs(30),
        }
    }
}

/// One listener.
#[derive(Debug)]
pub struct TcpListenerConfig {
    /// ID that `servers` of TCP listeners may name.
    pub id: String,
    /// Where to listen; port 0 takes a free one.
    pub address: SocketAddr,
    /// The edge's TLS configuration. A new one applies from the next handshake.
    pub tls: Arc<ArcSwap<ServerConfig>>,
    /// Load balancers that send a PROXY protocol header.
    pub balancers: Option<TrustedProxies>,
}

/// The settings and dependencies of the TCP data plane.
#[derive(Debug)]
pub struct TcpParts {
    /// Where to listen.
    pub listeners: Vec<TcpListenerConfig>,
    /// The active configuration.
    pub live: Arc<LiveTcpConfig>,
    /// The metrics.
    pub metrics: TcpMetrics,
    /// The access log, if enabled.
    pub access_log: Option<AccessLog>,
    /// The analytics, if the edge collects them.
    pub analytics: Option<Collector>,
    /// ID of the edge, for the log.
    pub edge_id: String,
    /// What all APIs share.
    pub budgets: Budgets,
    /// Limits.
    pub limits: TcpLimits,
    /// Threads that serve connections.
    pub threads: usize,
}

/// Why the TCP side cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address cannot be bound.
    #[error("cannot listen on {address}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The OS error.
        #[source]
        source: io::Error,
    },
    /// The threads cannot be made.
    #[error("cannot start TCP threads")]
    Threads(#[source] io::Error),
}

/// The running TCP side of an edge.
#[derive(Debug)]
pub struct TcpEdge {
    addresses: Vec<(String, SocketAddr)>,
    runtime: Runtime,
    stop: CancellationToken,
    connections: TaskTracker,
    drain_timeout: Duration,
}

impl TcpEdge {
    /// Binds the listeners and starts the threads.
    ///
    /// # Errors
    /// The address cannot be bound or the threads cannot be spawned.
    pub fn start(parts: TcpParts) -> Result<Self, StartError> {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(parts.threads.max(1))
            .thread_name("tcp")
            .enable_all()
            .build()
            .map_err(StartError::Threads)?;
        let (stop, connections) = (CancellationToken::new(), TaskTracker::new());
        let unrouted = UnroutedConnections::new(&parts.budgets, Resource::TcpConnections);
        let edge_id = parts.edge_id.as_str().into();
        let mut addresses = Vec::with_capacity(parts.listeners.len());
        let mut listening = Vec::with_capacity(parts.listeners.len());
        for listen in parts.listeners {
            let address = listen.address;
            let failed = |source| StartError::Listen { address, source };
            let listener = bind(address, &runtime).map_err(failed)?;
            addresses.push((listen.id.clone(), listener.local_addr().map_err(failed)?));
            let server = Arc::new(Server {
                id: listen.id.into(),
                tls: listen.tls,
                balancers: listen.balancers,
                budgets: parts.budgets.clone(),
                live: Arc::clone(&parts.live),
                metrics: parts.metrics.clone(),
                access_log: parts.access_log.clone(),
                analytics: parts.analytics.as_ref().map(Collector::recorder),
                edge_id: Arc::clone(&edge_id),
                handshake_timeout: parts.limits.handshake_timeout,
                connect_timeout: parts.limits.connect_timeout,
                retire_grace: parts.limits.retire_grace,
            });
            listening.push((listener, server));
        }
        for (listener, server) in listening {
            let (stopped, connections) = (stop.clone(), connections.clone());
            let accepting = accept_all(listener, server, Arc::clone(&unrouted), connections);
            runtime.spawn(async move { stopped.run_until_cancelled(accepting).await });
        }
        Ok(Self {
            addresses,
            runtime,
            stop,
            connections,
            drain_timeout: parts.limits.drain_timeout,
        })
    }

    /// The listeners' IDs and where they listen.
    #[must_use]
    pub fn addresses(&self) -> &[(String, SocketAddr)] {
        &self.addresses
    }

    /// Stops taking connections at once, without waiting for open ones.
    pub fn stop(&self) {
        self.stop.cancel();
        self.connections.close();
    }

    /// Stops accepting and waits for open connections to close, up to the drain timeout; false if
    /// some remain. Blocks.
    #[must_use]
    pub fn drain(self) -> bool {
        self.stop();
        let waiting =
            async { tokio::time::timeout(self.drain_timeout, self.connections.wait()).await };
        let in_time = self.runtime.block_on(waiting).is_ok();
        self.runtime.shutdown_timeout(JOIN_SLACK);
        in_time
    }
}

/// Binds without waiting, so that it works wherever it is called from.
fn bind(address: SocketAddr, runtime: &Runtime) -> io::Result<TcpListener> {
    let listener = listen(address)?;
    let _entered = runtime.enter();
    TcpListener::from_std(listener)
}

async fn accept_all(
    listener: TcpListener,
    server: Arc<Server>,
    unrouted: Arc<UnroutedConnections>,
    connections: TaskTracker,
) {
    loop {
        let (stream, remote) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "accept failed");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let Ok(connection) = unrouted.accept() else {
            server.metrics.rejected(RejectReason::TooMany);
            continue;
        };
        if configure_long_lived(&stream).is_err() {
            // The client has already disconnected.
            continue;
        }
        let server = Arc::clone(&server);
        connections.spawn(async move {
            server.serve(stream, remote, connection).await;
        });
    }
}
