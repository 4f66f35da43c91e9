//! The handle of a running node: status, Raft service and shutdown.

use std::{fmt, sync::Arc, time::Duration};

use openraft::{Raft, async_runtime::WatchReceiver as _};
use tidegate_proto::raft::v1::raft_service_server::RaftServiceServer;
use tidegate_storage::{SnapshotStore, StateDb};
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::{Semaphore, broadcast, mpsc, watch};

use super::replica_check::schedule;
use crate::{
    disk_reserve::DiskReserve,
    forward::Forwarder,
    leadership,
    options::PeerTls,
    peers::{MESSAGE_BYTES_MAX, Peers},
    read_index::Waiter,
    replica_check::Digests,
    service::RaftEndpoint,
    state_machine::{AppliedBatch, StateMachine},
    status::Status,
    types::TypeConfig,
};

/// Time that tasks get to stop on shutdown.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Handle to this node's Raft instance. Clones share it.
#[derive(Clone)]
pub struct Consensus {
    pub(super) shared: Arc<NodeState>,
}

pub(super) struct NodeState {
    pub(super) raft: Raft<TypeConfig, StateMachine>,
    pub(super) state: StateDb,
    pub(super) snapshots: SnapshotStore,
    pub(super) peers: Peers,
    pub(super) events: broadcast::Sender<Arc<AppliedBatch>>,
    pub(super) applied: watch::Receiver<u64>,
    pub(super) status: watch::Receiver<Status>,
    pub(super) readers: mpsc::Sender<Waiter>,
    pub(super) writers: mpsc::Sender<leadership::Waiter>,
    pub(super) forwarder: Forwarder,
    /// Limits incoming Raft snapshots to one at a time.
    pub(super) incoming: Arc<Semaphore>,
    pub(super) reserve: Arc<DiskReserve>,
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
    /// Schedules periodic state comparisons between all nodes.
    pub fn schedule_checks(&self, tasks: &Tasks) {
        tasks.spawn("replica checks", schedule(self.clone()));
    }

    /// Returns this node's state digest at a check index.
    pub(crate) fn digest_at(&self, index: u64) -> Option<tidegate_state::Hash> {
        self.shared.digests.get(index)
    }

    /// Returns the replicated state as applied on this node.
    #[must_use]
    pub fn state(&self) -> StateDb {
        self.shared.state.clone()
    }

    /// Subscribes to applied batches, in log order.
    ///
    /// A receiver that lags, or gets a batch with `reset`, has missed changes and must rebuild from
    /// [`Consensus::state`].
    #[must_use]
    pub fn events(&self) -> broadcast::Receiver<Arc<AppliedBatch>> {
        self.shared.events.subscribe()
    }

    /// Returns the current status.
    #[must_use]
    pub fn status(&self) -> Status {
        let applied = *self.shared.applied.borrow();
        Status::from_metrics(&self.shared.raft.metrics().borrow_watched(), applied)
    }

    /// Size of the newest Raft snapshot of this node; 0 if there is none.
    #[must_use]
    pub fn snapshot_bytes(&self) -> u64 {
        self.shared.snapshots.newest_bytes()
    }

    /// Watches the status. Rapid changes are coalesced.
    #[must_use]
    pub fn watch_status(&self) -> watch::Receiver<Status> {
        self.shared.status.clone()
    }

    /// Replaces the client certificate and trusted CAs for peer connections.
    pub fn renew_tls(&self, tls: &PeerTls) {
        self.shared.peers.renew_tls(tls);
    }

    /// Returns the peer service, to be served on the Raft port over mutual TLS.
    #[must_use]
    pub fn raft_service(&self) -> RaftServiceServer<RaftEndpoint> {
        let NodeState {
            raft,
            peers,
            snapshots,
            applied,
            incoming,
            reserve,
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
            reserve: Arc::clone(reserve),
            digests: digests.clone(),
            tasks: tasks.clone(),
        };
        RaftServiceServer::new(endpoint)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// Stops consensus. Acknowledged entries are on disk.
    pub async fn shutdown(&self) {
        // Stop the supervisor first, or it would treat the shutdown as a crash.
        self.shared.tasks.stop(STOP_TIMEOUT).await;
        if self.shared.raft.shutdown().await.is_err() {
            tracing::warn!("the consensus task panicked");
        }
        // Otherwise the process would wait for full-state scans whose results are no longer needed.
        self.shared.state.interrupt();
    }
}
