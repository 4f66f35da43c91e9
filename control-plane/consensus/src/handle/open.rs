//! Opens the storage of a node and starts its tasks.

use std::{fmt, sync::Arc, time::Duration};

use futures::future::BoxFuture;
use openraft::{Config, Raft, SnapshotPolicy, async_runtime::WatchReceiver as _};
use tidegate_storage::{LogLimits, Storage};
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::{Semaphore, broadcast, mpsc, watch};

use super::node::{Consensus, NodeState};
use crate::{
    admission,
    check_quorum::QuorumTracker,
    disk_reserve::DiskReserve,
    disk_watchdog,
    error::Error,
    forward::Forwarder,
    leadership,
    log::Log,
    network::Network,
    node_registry::NodeRegistry,
    options::Options,
    peer_liveness,
    peers::{self, Connect, Peers, TlsConnect},
    pending_reads, read_index,
    replica_check::{self, Digests},
    state_machine::StateMachine,
    status::Status,
    supervise::{self, Compaction},
};

/// Batches that an event subscriber may lag before it must rebuild from the state.
const EVENT_BACKLOG: usize = 4_096;

/// A node's storage and transport.
pub struct NodeIo {
    /// Log, state and snapshots.
    pub storage: Storage,
    /// Opens connections to other nodes.
    pub connect: Arc<dyn Connect>,
    /// When the log is compacted.
    pub compaction: Compaction,
}

impl fmt::Debug for NodeIo {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("NodeIo")
            .field("storage", &self.storage)
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Opens the node's storage and starts consensus.
    ///
    /// A node that belongs to no cluster yet waits to be added, or for [`Consensus::bootstrap`].
    ///
    /// # Errors
    /// Fails if the data directory is corrupt or in use, or a setting is invalid.
    pub async fn open(options: Options) -> Result<Self, Error> {
        let io = NodeIo {
            storage: Storage::open(&options.data_dir, LogLimits::default())?,
            connect: Arc::new(TlsConnect::new(&options.tls)),
            compaction: Compaction::default(),
        };
        Self::open_on(io, options).await
    }

    /// Like [`Consensus::open`], with the caller's storage and transport.
    ///
    /// # Errors
    /// Fails if the storage is corrupt or a setting is invalid.
    pub fn open_on(io: NodeIo, options: Options) -> BoxFuture<'static, Result<Self, Error>> {
        // Boxed, so that openraft is compiled once, in this crate, instead of in each crate that polls the future.
        Box::pin(Self::start(io, options))
    }

    #[expect(
        clippy::too_many_lines,
        reason = "wires up the parts of a node in order"
    )]
    async fn start(io: NodeIo, options: Options) -> Result<Self, Error> {
        let config = Arc::new(config(&options)?);
        let storage = io.storage;
        let (state, snapshots) = (storage.state, storage.snapshots);
        admission::check_state(&state)?;
        let (events, _) = broadcast::channel(EVENT_BACKLOG);
        let index = state.applied()?.map_or(0, |mark| mark.index);
        let log = storage.log.reader();
        let log_end = log.end()?;
        let (applied_sender, applied) = watch::channel(index);
        // Hash one state at a time and keep the queue minimal: each pins a database snapshot on
        // disk.
        let (checks, due) = mpsc::channel(1);
        let reserve = DiskReserve::from_options(&options, storage.free_bytes);
        let machine = StateMachine::new(
            state.clone(),
            snapshots.clone(),
            Arc::clone(&reserve),
            events.clone(),
            applied_sender,
            checks,
        );
        machine.snapshot_if_ahead_of_log(log_end).await?;
        let peers = Peers::new(&options, io.connect);
        peers.reverted_logs().open(log_end.max(index));
        peers.set_registry(NodeRegistry::read(&state).map_err(Error::State)?);
        let quorum = QuorumTracker::new(options.timing.election_max);
        let network = Network::new(peers.clone(), quorum.clone(), machine.clone());
        let raft = Raft::new(
            options.node_id,
            config,
            network,
            Log::new(storage.log, storage.limits),
            machine,
        )
        .await
        .map_err(|fatal| Error::Stopped(fatal.to_string()))?;
        quorum.attach(raft.metrics());

        let tasks = Tasks::new();
        let first = Status::from_metrics(&raft.metrics().borrow_watched().clone(), index);
        let (status_sender, status) = watch::channel(first);
        let watching = supervise::supervise(
            raft.clone(),
            applied.clone(),
            Arc::new(status_sender),
            tasks.cancelled(),
        );
        tasks.spawn("consensus supervisor", watching);
        tasks.spawn("members", peer_liveness::watch(raft.clone()));
        tasks.spawn("disk", disk_watchdog::watch(raft.clone(), log.clone()));
        tasks.spawn(
            "raft log maintenance",
            supervise::maintain(
                raft.clone(),
                log,
                state.clone(),
                snapshots.clone(),
                io.compaction,
            ),
        );
        let following = peers::sync_registry(peers.clone(), state.clone(), events.subscribe());
        tasks.spawn("node registry", following);
        let current_status = || {
            let raft = raft.clone();
            move || Status::from_metrics(&raft.metrics().borrow_watched(), 0)
        };
        let (readers, waiting) = mpsc::channel(pending_reads::WAITING_MAX);
        let serving = read_index::serve(
            raft.clone(),
            peers.clone(),
            current_status(),
            status.clone(),
            waiting,
        );
        tasks.spawn("read index", serving);
        let (writers, waiting) = mpsc::channel(pending_reads::WAITING_MAX);
        let serving = leadership::serve(raft.clone(), peers.clone(), waiting);
        tasks.spawn("leadership", serving);
        let forwarder = Forwarder::new(peers.clone(), status.clone(), &tasks);
        let digests = Digests::default();
        let comparing = replica_check::run(due, digests.clone(), peers.clone(), current_status());
        tasks.spawn("replica check", comparing);
        let incoming = Arc::new(Semaphore::new(1));
        tasks.spawn("disk space", Arc::clone(&reserve).watch());
        let shared = NodeState {
            raft,
            state,
            snapshots,
            peers,
            events,
            applied,
            status,
            readers,
            writers,
            forwarder,
            incoming,
            reserve,
            digests,
            tasks,
        };
        Ok(Self {
            shared: Arc::new(shared),
        })
    }
}

fn config(options: &Options) -> Result<Config, Error> {
    let timing = options.timing;
    let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    let config = Config {
        cluster_name: options.cluster_id.clone(),
        heartbeat_interval: millis(timing.heartbeat),
        election_timeout_min: millis(timing.election_min),
        election_timeout_max: millis(timing.election_max),
        // A snapshot has its own stream; this bounds the installation of its last part.
        install_snapshot_timeout: 60_000,
        // Snapshots and purges are triggered by us, see `supervise::maintain`.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        enable_pre_vote: Some(true),
        // A leader without a quorum stays quiet long enough for another to be elected (see
        // `check_quorum`): followers honour its lease for one more election timeout, wait up to
        // another, and may need a second round.
        quorum_loss_probe_interval: Some(4 * millis(timing.election_max)),
        allow_log_reversion: Some(false),
        enable_leader_restore: Some(false),
        ..Config::default()
    };
    config
        .validate()
        .map_err(|error| Error::Settings(error.to_string()))
}
