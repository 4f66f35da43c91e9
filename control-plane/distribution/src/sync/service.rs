//! The gRPC sync service: its dependencies, its limits, and one task per stream.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_auth::{EdgeAccess, EdgeIdentity, keys::PropertyKeys};
use tidegate_proto::sync::v1::{NodeMessage, node_message};
use tidegate_sync::limits::{BEAT_MS, MESSAGE_BYTES_MAX};
use tidegate_telemetry::tasks::Tasks;
use tidegate_wire::sync_stream::{Inbound, Outbound, SyncServer};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Status};

use super::{
    admission::{self, Refused},
    alone::Alone,
    new_views::NewViews,
    refusals::Recorder,
    retirement, stream,
};
use crate::{edges::EdgeDirectory, views::Views};

/// Edges one node gives a whole view at a time. Each costs memory for what is in flight and a share of the line; after an
/// outage they come by the thousand.
const FULL_TRANSFERS_MAX: usize = 64;
/// Messages between a session and its connection; payload is bounded by the credit.
const OUTBOX_MESSAGES: usize = 16;

/// What the stream service works with.
#[derive(Debug)]
pub struct SyncParts {
    pub consensus: Consensus,
    pub views: Arc<Views>,
    pub edges: Arc<EdgeDirectory>,
    pub access: EdgeAccess,
    pub property_keys: PropertyKeys,
    pub settings: Settings,
    /// Streams served at a time.
    pub streams_max: usize,
    /// Since when this node may miss what is new.
    pub alone: Alone,
    /// Cancelled when the node is about to stop: edges are then asked to move.
    pub drain: CancellationToken,
}

/// Times of the protocol.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// Interval of beats in milliseconds.
    pub(crate) beat_ms: u32,
    /// How long an edge may wait for this node to catch up with it, or for its new view.
    pub(crate) admission: Duration,
    /// Time edges have to move when the node stops.
    pub drain: Duration,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            beat_ms: BEAT_MS,
            admission: Duration::from_secs(10),
            drain: Duration::from_secs(5),
        }
    }
}

pub(super) struct Shared {
    pub(super) parts: SyncParts,
    pub(super) recorder: Recorder,
    pub(super) new_views: NewViews,
    streams: Arc<Semaphore>,
    pub(super) full_transfers: Arc<Semaphore>,
    tasks: Tasks,
}

/// Makes the stream service of this node; its streams are tasks of `tasks`.
pub fn service(parts: SyncParts, tasks: &Tasks) -> SyncServer {
    let recorder = Recorder::start(parts.consensus.clone(), tasks);
    let (views, edges) = (Arc::clone(&parts.views), Arc::clone(&parts.edges));
    let retirement = retirement::run(parts.consensus.clone(), views, edges);
    tasks.spawn("views retire", retirement);
    let streams = Arc::new(Semaphore::new(parts.streams_max));
    let shared = Arc::new(Shared {
        parts,
        recorder,
        new_views: NewViews::default(),
        streams,
        full_transfers: Arc::new(Semaphore::new(FULL_TRANSFERS_MAX)),
        tasks: tasks.clone(),
    });
    SyncServer::new(MESSAGE_BYTES_MAX, move |request| open(&shared, request))
}

/// Begins to serve a stream.
fn open(shared: &Arc<Shared>, request: Request<Inbound>) -> Result<Outbound, Status> {
    // It is missing only if the service is mounted without the authenticating layer.
    let identity = request.extensions().get::<EdgeIdentity>().cloned();
    let identity = identity.ok_or_else(|| Status::unauthenticated("no identity"))?;
    let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
    if let Ok(permit) = Arc::clone(&shared.streams).try_acquire_owned() {
        let (serving, inbound) = (Arc::clone(shared), request.into_inner());
        shared.tasks.spawn("sync stream", async move {
            stream::serve(&serving, identity, inbound, outbox).await;
            drop(permit);
        });
    } else {
        // With the addresses of the others, where there may be room.
        let reject = admission::reject(&shared.parts.consensus, &Refused::Full);
        let kind = Some(node_message::Kind::Reject(reject));
        // The channel is empty and open: the first message always fits.
        let _ = outbox.try_send(Ok(NodeMessage { kind }));
    }
    Ok(Box::pin(ReceiverStream::new(messages)))
}
