//! Accepts the streams of edges that follow through this one.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use tidegate_proto::sync::v1::Source;
use tidegate_sync::{
    limits::MESSAGE_BYTES_MAX,
    version_cache::{Shelf, Version},
};
use tidegate_telemetry::tasks::Tasks;
use tidegate_view::{SignedManifest, VerifiedView};
use tidegate_wire::sync_stream::{Inbound, Outbound, SyncServer};
use tokio::{
    net::TcpListener,
    sync::{Semaphore, mpsc, watch},
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Status, transport::Server};

use super::{
    incoming, stream,
    uplink::{Reports, Uplink},
};
use crate::membership::Credentials;

/// Edges that may follow through one relay; nodes take no more of one either.
pub(super) const EDGES_MAX: usize = 5_000;
/// Messages between a session and its connection; payload is bounded by the credit.
const OUTBOX_MESSAGES: usize = 16;
/// Pings notice a dead connection, as nodes send them.
const PING_INTERVAL: Duration = Duration::from_secs(20);
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// What this edge hands on, and to whom.
#[derive(Debug)]
pub(crate) struct Relay {
    /// Views it has verified.
    pub(crate) shelf: Shelf,
    /// Notifies streams of each new version.
    pub(super) newest: watch::Sender<Option<Version>>,
    /// The way to the node that it follows.
    pub(crate) uplink: Uplink,
    /// Nodes that serve edges, as one of them said.
    pub(crate) sources: watch::Sender<Vec<Source>>,
    streams: Arc<Semaphore>,
    /// Cancelled when this edge is about to stop.
    pub(super) drain: CancellationToken,
}

impl Relay {
    /// A relay, and what its edges report to the control plane. They are asked to leave once `drain` is cancelled.
    pub(crate) fn new(drain: CancellationToken) -> (Arc<Self>, Reports) {
        let (uplink, reports) = Uplink::new();
        let relay = Self {
            shelf: Shelf::default(),
            newest: watch::Sender::new(None),
            uplink,
            sources: watch::Sender::new(Vec::new()),
            streams: Arc::new(Semaphore::new(EDGES_MAX)),
            drain,
        };
        (Arc::new(relay), reports)
    }

    /// Caches a verified version and notifies the streams of relayed edges.
    pub(crate) fn publish(&self, view: &Arc<VerifiedView>, signed: &SignedManifest) {
        self.newest.send_replace(Some(self.shelf.put(view, signed)));
    }

    /// Listens for edges; they are served by tasks of `tasks` as soon as this edge has a certificate.
    pub(crate) fn serve(
        self: &Arc<Self>,
        listener: TcpListener,
        credentials: watch::Receiver<Option<Arc<Credentials>>>,
        tasks: &Tasks,
    ) {
        let (relay, owner) = (Arc::clone(self), tasks.clone());
        let service = SyncServer::new(MESSAGE_BYTES_MAX, move |request| {
            relay.open(request, &owner)
        });
        let serving = Server::builder()
            .http2_keepalive_interval(Some(PING_INTERVAL))
            .http2_keepalive_timeout(Some(PING_TIMEOUT))
            .max_concurrent_streams(Some(2))
            .add_service(service)
            .serve_with_incoming(incoming::incoming(listener, credentials));
        tasks.spawn("relay", async move {
            if let Err(error) = serving.await {
                tracing::error!(%error, "this edge relays no more");
            }
        });
    }

    /// Starts to serve a stream.
    fn open(
        self: &Arc<Self>,
        request: Request<Inbound>,
        tasks: &Tasks,
    ) -> Result<Outbound, Status> {
        // TLS has checked that it is genuine and in force; whose it is, the node finds out.
        let chain = request.peer_certs();
        let own = chain.as_ref().and_then(|chain| chain.first());
        let own = own.ok_or_else(|| Status::unauthenticated("a certificate is needed"))?;
        let certificate = bytes::Bytes::copy_from_slice(own);
        let permit = Arc::clone(&self.streams)
            .try_acquire_owned()
            .map_err(|_full| Status::resource_exhausted("this relay has all the edges it can"))?;
        let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
        let (relay, inbound) = (Arc::clone(self), request.into_inner());
        tasks.spawn("relayed stream", async move {
            stream::serve(&relay, certificate, inbound, outbox).await;
            drop(permit);
        });
        Ok(Box::pin(ReceiverStream::new(messages)))
    }
}

/// Binds the address for edges that follow through this one.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    TcpListener::from_std(tidegate_edge_transport::io::listen(address)?)
}
