//! The handle of a running node: status, Raft service and shutdown.

use std::{fmt, sync::Arc, time::Duration};

use openraft::{Raft, async_runtime::WatchReceiver as _};
use tidegate_proto::raft::v1::raft_service_server::RaftServiceServer;
use tidegate_storage::{SnapshotStore, StateDb};
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::{Semaphore, broadcast, mpsc, watch};

use crate::{
    forward::Forwarder,
    leadership,
    options::PeerTls,
    peers::{MESSAGE_BYTES_MAX, Peers},
    read_index::Waiting,
    replica_check::{self, Digests},
    service::RaftEndpoint,
    space::Space,
    state_machine::{AppliedBatch, StateMachine},
    status::Status,
    types::TypeConfig,
};

/// Time a stopping node gives its tasks.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// One node's part in the consensus of its cluster. Clones share the node.
#[derive(Clone)]
pub struct Consensus {
    pub(super) shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) raft: Raft<TypeConfig, StateMachine>,
    pub(super) state: StateDb,
    pub(super) snapshots: SnapshotStore,
    pub(super) peers: Peers,
    pub(super) events: broadcast::Sender<Arc<AppliedBatch>>,
    pub(super) applied: watch::Receiver<u64>,
    pub(super) status: watch::Receiver<Status>,
    pub(super) readers: mpsc::Sender<Waiting>,
    pub(super) writers: mpsc::Sender<leadership::Waiting>,
    pub(super) forwarder: Forwarder,
    /// Held by the one Raft snapshot that may be coming in.
    pub(super) incoming: Arc<Semaphore>,
    pub(super) space: Arc<Space>,
    pub(super) digests: Digests,
    pub(super) tasks: Tasks,
}

impl fmt::Debug for Consensus {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Consensus")
            .field("status", &self.status())
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Compares the states of all nodes from time to time, for as long as the node runs.
    pub fn schedule_checks(&self, tasks: &Tasks) {
        tasks.spawn("replica checks", replica_check::schedule(self.clone()));
    }

    /// What the state of this node came to at a check.
    pub(crate) fn digest_at(&self, index: u64) -> Option<tidegate_state::Hash> {
        self.shared.digests.of(index)
    }

    /// The replicated state, as far as this node has applied it.
    #[must_use]
    pub fn state(&self) -> StateDb {
        self.shared.state.clone()
    }

    /// Follows what is applied from now on, in log order.
    ///
    /// A receiver that lags, or gets a batch with `reset`, has missed changes and rebuilds from [`Consensus::state`].
    #[must_use]
    pub fn events(&self) -> broadcast::Receiver<Arc<AppliedBatch>> {
        self.shared.events.subscribe()
    }

    /// What this node knows now.
    #[must_use]
    pub fn status(&self) -> Status {
        let applied = *self.shared.applied.borrow();
        Status::of(&self.shared.raft.metrics().borrow_watched(), applied)
    }

    /// Size of the newest Raft snapshot of this node; 0 if there is none.
    #[must_use]
    pub fn snapshot_bytes(&self) -> u64 {
        self.shared.snapshots.newest_bytes()
    }

    /// Follows what this node knows; many changes at once are told as one.
    #[must_use]
    pub fn watch_status(&self) -> watch::Receiver<Status> {
        self.shared.status.clone()
    }

    /// Shows other certificates to peers from now on, and trusts other authorities.
    pub fn renew_tls(&self, tls: &PeerTls) {
        self.shared.peers.renew_tls(tls);
    }

    /// What this node answers to its peers; to be served on the raft port, over mutual TLS.
    #[must_use]
    pub fn raft_service(&self) -> RaftServiceServer<RaftEndpoint> {
        let Shared {
            raft,
            peers,
            snapshots,
            applied,
            incoming,
            space,
            digests,
            tasks,
            ..
        } = &*self.shared;
        let endpoint = RaftEndpoint {
            raft: raft.clone(),
            applied: applied.clone(),
            peers: peers.clone(),
            snapshots: snapshots.clone(),
            incoming: Arc::clone(incoming),
            space: Arc::clone(space),
            digests: digests.clone(),
            tasks: tasks.clone(),
        };
        RaftServiceServer::new(endpoint)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// Leaves consensus; what was acknowledged is on disk.
    pub async fn shutdown(&self) {
        // First the supervisor, which would take the end of consensus for its death.
        self.shared.tasks.stop(STOP_TIMEOUT).await;
        if self.shared.raft.shutdown().await.is_err() {
            tracing::warn!("the consensus task ended with a panic");
        }
        // The process would wait for reads of the whole state, whose results nobody needs any more.
        self.shared.state.interrupt();
    }
}
