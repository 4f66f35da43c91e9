//! Opens the storage of a node and starts its tasks.

use std::{fmt, sync::Arc, time::Duration};

use openraft::{Config, Raft, SnapshotPolicy, async_runtime::WatchReceiver as _};
use tidegate_storage::{LogLimits, Storage};
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::{Semaphore, broadcast, mpsc, watch};

use super::node::{Consensus, Shared};
use crate::{
    admission, disk,
    error::Error,
    forward::Forwarder,
    hearing::Hearing,
    leadership,
    log::Log,
    network::Network,
    options::Options,
    peers::{self, Connect, Peers, TlsConnect},
    presence, read_index,
    replica_check::{self, Digests},
    roster::Roster,
    space::Space,
    state_machine::StateMachine,
    status::Status,
    supervise::{self, Compaction},
};

/// Batches a slow follower of events may fall behind before it must rebuild from the state.
const EVENT_BACKLOG: usize = 4_096;

/// What a node stands on: its storage and the way to its peers.
pub struct Ground {
    /// All that the node keeps.
    pub storage: Storage,
    /// Opens connections to other nodes.
    pub connect: Arc<dyn Connect>,
    /// When the log is compacted.
    pub compaction: Compaction,
}

impl fmt::Debug for Ground {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Ground")
            .field("storage", &self.storage)
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Opens the node's storage and takes part in consensus from then on.
    ///
    /// A node that belongs to no cluster yet waits to be joined, or for [`Consensus::bootstrap`].
    ///
    /// # Errors
    /// Fails if the data directory is damaged or in use, or a setting makes no sense.
    pub async fn open(options: Options) -> Result<Self, Error> {
        let ground = Ground {
            storage: Storage::open(&options.data_dir, LogLimits::default())?,
            connect: Arc::new(TlsConnect::new(&options.tls)),
            compaction: Compaction::default(),
        };
        Self::open_on(ground, options).await
    }

    /// As [`Consensus::open`], on storage and connections of the caller.
    ///
    /// # Errors
    /// Fails if the storage is damaged, or a setting makes no sense.
    #[expect(
        clippy::too_many_lines,
        reason = "the parts of a node and their wiring, in order"
    )]
    pub async fn open_on(ground: Ground, options: Options) -> Result<Self, Error> {
        let config = Arc::new(config(&options)?);
        let storage = ground.storage;
        let (state, snapshots) = (storage.state, storage.snapshots);
        admission::check_state(&state)?;
        let (events, _) = broadcast::channel(EVENT_BACKLOG);
        let index = state.applied()?.map_or(0, |mark| mark.index);
        let log = storage.log.reader();
        let logged = log.end()?;
        let (applied_sender, applied) = watch::channel(index);
        // One state is hashed at a time, and none waits: each holds its whole moment on disk.
        let (checks, due) = mpsc::channel(1);
        let space = Space::of(&options, storage.free_bytes);
        let machine = StateMachine::new(
            state.clone(),
            snapshots.clone(),
            Arc::clone(&space),
            events.clone(),
            applied_sender,
            checks,
        );
        machine.cover_state(logged).await?;
        let peers = Peers::new(&options, ground.connect);
        peers.learn(Roster::read(&state).map_err(Error::State)?);
        let hearing = Hearing::new(options.timing.election_max);
        let network = Network::new(peers.clone(), hearing.clone(), machine.clone());
        let raft = Raft::new(
            options.node_id,
            config,
            network,
            Log::new(storage.log, storage.limits),
            machine,
        )
        .await
        .map_err(|fatal| Error::Stopped(fatal.to_string()))?;
        hearing.begin(raft.metrics());

        let tasks = Tasks::new();
        let first = Status::of(&raft.metrics().borrow_watched().clone(), index);
        let (status_sender, status) = watch::channel(first);
        let watching = supervise::watch_over(
            raft.clone(),
            applied.clone(),
            Arc::new(status_sender),
            tasks.cancelled(),
        );
        tasks.spawn("consensus supervisor", watching);
        tasks.spawn("members", presence::watch(raft.clone()));
        tasks.spawn("disk", disk::watch(raft.clone(), log.clone()));
        tasks.spawn(
            "raft log maintenance",
            supervise::maintain(
                raft.clone(),
                log,
                state.clone(),
                snapshots.clone(),
                ground.compaction,
            ),
        );
        let following = peers::follow_roster(peers.clone(), state.clone(), events.subscribe());
        tasks.spawn("roster", following);
        let known = || {
            let raft = raft.clone();
            move || Status::of(&raft.metrics().borrow_watched(), 0)
        };
        let (readers, waiting) = mpsc::channel(read_index::WAITING_MAX);
        let serving = read_index::serve(
            raft.clone(),
            peers.clone(),
            known(),
            status.clone(),
            waiting,
        );
        tasks.spawn("read index", serving);
        let (writers, waiting) = mpsc::channel(read_index::WAITING_MAX);
        let serving = leadership::serve(raft.clone(), peers.clone(), waiting);
        tasks.spawn("leadership", serving);
        let forwarder = Forwarder::new(peers.clone(), status.clone(), &tasks);
        let digests = Digests::default();
        let comparing = replica_check::run(due, digests.clone(), peers.clone(), known());
        tasks.spawn("replica check", comparing);
        let incoming = Arc::new(Semaphore::new(1));
        tasks.spawn("disk space", Arc::clone(&space).watch());
        let shared = Shared {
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
            space,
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
        // A snapshot is a stream of its own; this bounds how long its last part may take to be installed.
        install_snapshot_timeout: 60_000,
        // Snapshots and purges are triggered by us, see `supervise::maintain`.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        enable_pre_vote: Some(true),
        // A leader that no quorum answers is silent for long enough that another can be elected, see `hearing`: the
        // others trust it for one election timeout more, wait for up to another, and may need a second try.
        quorum_loss_probe_interval: Some(4 * millis(timing.election_max)),
        allow_log_reversion: Some(false),
        enable_leader_restore: Some(false),
        ..Config::default()
    };
    config
        .validate()
        .map_err(|error| Error::Settings(error.to_string()))
}
