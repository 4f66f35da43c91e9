//! Whole nodes, several in one process, that talk over real sockets and mutual TLS.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures::future::join_all;
use openraft::async_runtime::WatchReceiver as _;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;
use tidegate_proto::raft::v1::{ClusterStamp, Envelope};
use tidegate_state::{Precondition, Reply, ResourceKind, Txn, op::PutEnvironment, query};
use tidegate_storage::{LogLimits, MemoryDisk};
use tokio::{net::TcpListener, sync::oneshot, task::JoinHandle, time::sleep};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{
    Code,
    transport::{Certificate, Identity, Server, ServerTlsConfig},
};

use super::{Consensus, Options};
use crate::{
    AppliedBatch, Compaction, Ground, Incarnation, Leadership, Member, PeerTls, ReadError, Timing,
    members::alive,
    peers::{Lane, TlsConnect},
    read_index, transfer,
    types::PeerNode,
};

/// How long anything may take on a busy machine.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

/// Polls until `condition` gives a value.
pub(super) async fn until<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let deadline = tokio::time::Instant::now() + PATIENCE;
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(
            tokio::time::Instant::now() < deadline,
            "not in time: {what}"
        );
        sleep(Duration::from_millis(10)).await;
    }
}

pub(super) fn certificates() -> PeerTls {
    let mut ca = CertificateParams::new(Vec::new()).unwrap();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca_key = KeyPair::generate().unwrap();
    let ca_pem = ca.self_signed(&ca_key).unwrap().pem();
    let key = KeyPair::generate().unwrap();
    let node = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
    let cert_pem = node
        .signed_by(&key, &Issuer::new(ca, ca_key))
        .unwrap()
        .pem();
    PeerTls {
        ca_pem,
        cert_pem,
        key_pem: key.serialize_pem(),
        server_name: "127.0.0.1".to_owned(),
    }
}

pub(super) fn incarnation(id: u64) -> Incarnation {
    [u8::try_from(id).unwrap(); 16]
}

/// A node with its raft port.
pub(super) struct Node {
    pub(super) consensus: Consensus,
    stop: oneshot::Sender<()>,
    served: JoinHandle<()>,
}

impl Node {
    pub(super) async fn start(
        id: u64,
        directory: &Path,
        tls: &PeerTls,
        listener: TcpListener,
    ) -> Self {
        Self::start_as((id, incarnation(id)), 0, directory, tls, listener).await
    }

    /// A node that may not be who had its id before, and keeps so much of its disk free.
    async fn start_as(
        (id, incarnation): (u64, Incarnation),
        reserve_bytes: u64,
        directory: &Path,
        tls: &PeerTls,
        listener: TcpListener,
    ) -> Self {
        let address = listener.local_addr().unwrap().to_string();
        let options = Options {
            node_id: id,
            incarnation,
            cluster_id: "test".to_owned(),
            data_dir: directory.join(id.to_string()),
            raft_address: address.clone(),
            grpc_address: address,
            tls: tls.clone(),
            timing: Timing::dev(),
            peers: Vec::new(),
            reserve_bytes,
        };
        let consensus = Self::open(&options).await;
        let server_tls = ServerTlsConfig::new()
            .identity(Identity::from_pem(&tls.cert_pem, &tls.key_pem))
            .client_ca_root(Certificate::from_pem(&tls.ca_pem));
        let router = Server::builder()
            .tls_config(server_tls)
            .unwrap()
            .add_service(consensus.raft_service());
        let (stop, stopping) = oneshot::channel::<()>();
        let served = tokio::spawn(async move {
            let stopping = async { stopping.await.unwrap_or(()) };
            let incoming = TcpListenerStream::new(listener);
            router
                .serve_with_incoming_shutdown(incoming, stopping)
                .await
                .unwrap();
        });
        Self {
            consensus,
            stop,
            served,
        }
    }

    /// A node that was just stopped in this process lets go of its files a little later.
    async fn open(options: &Options) -> Consensus {
        let deadline = tokio::time::Instant::now() + PATIENCE;
        loop {
            match Consensus::open(options.clone()).await {
                Ok(consensus) => return consensus,
                Err(error) if tokio::time::Instant::now() > deadline => panic!("{error:?}"),
                Err(_locked) => sleep(Duration::from_millis(50)).await,
            }
        }
    }

    pub(super) async fn stop(self) {
        self.consensus.shutdown().await;
        let _ = self.stop.send(());
        self.served.abort();
    }

    async fn snapshot_and_purge(&self) {
        let raft = &self.consensus.shared.raft;
        let applied = self.consensus.status().applied;
        raft.trigger().snapshot().await.unwrap();
        let index = |log_id: &Option<crate::types::LogId>| log_id.map(|log_id| log_id.index);
        let metrics = raft.metrics();
        until("a snapshot", || {
            (index(&metrics.borrow_watched().snapshot) >= Some(applied)).then_some(())
        })
        .await;
        raft.trigger().purge_log(applied).await.unwrap();
        until("a purge", || {
            (index(&metrics.borrow_watched().purged) >= Some(applied)).then_some(())
        })
        .await;
    }

    pub(super) fn has(&self, environment: &str) -> bool {
        query::environment(&self.consensus.state(), environment)
            .unwrap()
            .is_some()
    }
}

/// Nodes 1 to n of one cluster.
pub(super) struct Cluster {
    directory: TempDir,
    tls: PeerTls,
    pub(super) members: Vec<Member>,
    nodes: Vec<Option<Node>>,
}

impl Drop for Cluster {
    /// A database that is closing still makes files, and a removal that meets a new file gives up.
    fn drop(&mut self) {
        let directory = self.directory.path();
        let deadline = std::time::Instant::now() + PATIENCE;
        while std::fs::remove_dir_all(directory).is_err()
            && directory.exists()
            && std::time::Instant::now() < deadline
        {
            std::thread::yield_now();
        }
    }
}

impl Cluster {
    pub(super) async fn start(size: u64) -> Self {
        let mut cluster = Self {
            directory: TempDir::new().unwrap(),
            tls: certificates(),
            members: Vec::new(),
            nodes: Vec::new(),
        };
        for id in 1..=size {
            cluster.add(id).await;
        }
        let members = cluster.members.clone();
        cluster
            .node(1)
            .consensus
            .bootstrap(members.clone())
            .await
            .unwrap();
        cluster.node(1).consensus.bootstrap(members).await.unwrap();
        cluster.leader().await;
        cluster
    }

    /// The place of one node that was never started.
    pub(super) async fn prepare() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let member = Member {
            id: 1,
            raft_address: address.clone(),
            grpc_address: address,
        };
        Self {
            directory: TempDir::new().unwrap(),
            tls: certificates(),
            members: vec![member],
            nodes: vec![None],
        }
    }

    /// Starts an empty node under a new id; it is no member yet.
    pub(super) async fn add(&mut self, id: u64) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let node = Node::start(id, self.directory.path(), &self.tls, listener).await;
        self.members.push(Member {
            id,
            raft_address: address.clone(),
            grpc_address: address,
        });
        self.nodes.push(Some(node));
    }

    pub(super) fn node(&self, id: u64) -> &Node {
        let position = usize::try_from(id - 1).unwrap();
        self.nodes[position].as_ref().unwrap()
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().flatten()
    }

    pub(super) async fn stop(&mut self, id: u64) {
        self.nodes[usize::try_from(id - 1).unwrap()]
            .take()
            .unwrap()
            .stop()
            .await;
    }

    pub(super) async fn restart(&mut self, id: u64) {
        self.restart_as(id, incarnation(id), 0).await;
    }

    /// Starts a stopped node whose disk has less room than it has to leave free.
    async fn restart_full(&mut self, id: u64) {
        self.restart_as(id, incarnation(id), u64::MAX).await;
    }

    /// Starts a stopped node whose data directory is gone.
    pub(super) async fn restart_wiped(&mut self, id: u64) {
        let place = self.data_dir(id);
        // What was stopped may still close its files.
        until("the disk to be free", || {
            std::fs::remove_dir_all(&place).ok()
        })
        .await;
        self.restart_as(id, [99; 16], 0).await;
    }

    async fn restart_as(&mut self, id: u64, incarnation: Incarnation, reserve_bytes: u64) {
        let position = usize::try_from(id - 1).unwrap();
        let address = &self.members[position].raft_address;
        let deadline = tokio::time::Instant::now() + PATIENCE;
        let listener = loop {
            match TcpListener::bind(address).await {
                Ok(listener) => break listener,
                // The node that was stopped lets go of it a little later.
                Err(error) if tokio::time::Instant::now() > deadline => panic!("{error}"),
                Err(_in_use) => sleep(Duration::from_millis(50)).await,
            }
        };
        let directory = self.directory.path();
        let who = (id, incarnation);
        let node = Node::start_as(who, reserve_bytes, directory, &self.tls, listener).await;
        self.nodes[position] = Some(node);
    }

    pub(super) fn data_dir(&self, id: u64) -> PathBuf {
        self.directory.path().join(id.to_string())
    }

    /// Stops every node. A runtime that is dropped around a running node looks to its supervisor like the death of
    /// consensus, which ends the process.
    pub(super) async fn finish(mut self) {
        for node in self.nodes.iter_mut().filter_map(Option::take) {
            node.stop().await;
        }
    }

    /// The leader all running nodes agree on.
    pub(super) async fn leader(&self) -> u64 {
        until("a leader", || {
            let seen: BTreeSet<_> = self
                .running()
                .map(|node| node.consensus.status().leader_id)
                .collect();
            let leader = *seen.first()?;
            let is_running = self.running().any(|node| node.consensus.status().is_leader);
            if seen.len() == 1 && is_running {
                leader
            } else {
                None
            }
        })
        .await
    }

    /// The node that says it leads, while others may be no members yet.
    pub(super) async fn member_leader(&self) -> u64 {
        until("a leader", || {
            let mut statuses = self.running().map(|node| node.consensus.status());
            statuses
                .find(|status| status.is_leader)
                .map(|status| status.node_id)
        })
        .await
    }

    pub(super) async fn follower(&self) -> u64 {
        let leader = self.leader().await;
        self.running()
            .map(|node| node.consensus.status().node_id)
            .find(|id| *id != leader)
            .unwrap()
    }

    /// Waits until all running nodes have applied the same, and demands equal content.
    pub(super) async fn check_equal(&self) {
        until("all nodes at the same index", || {
            let applied: BTreeSet<_> = self
                .running()
                .map(|node| node.consensus.status().applied)
                .collect();
            (applied.len() == 1).then_some(())
        })
        .await;
        let digests: BTreeSet<_> = self
            .running()
            .map(|node| node.consensus.state().digest().unwrap())
            .collect();
        assert_eq!(digests.len(), 1, "nodes diverged");
    }
}

pub(super) fn put(environment: &str) -> Txn {
    let op = PutEnvironment {
        id: environment.to_owned(),
        api_key_pepper: Bytes::from_static(&[7; 32]),
    };
    Txn {
        actor: "test".to_owned(),
        time_ms: 1_700_000_000_000,
        ops: vec![op.into()],
        ..Txn::default()
    }
}

pub(super) async fn write(node: &Node, environment: &str) -> u64 {
    match node
        .consensus
        .propose(put(environment), PATIENCE)
        .await
        .unwrap()
    {
        Reply::Done { revision, .. } => revision,
        other => panic!("{environment}: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_that_travel_together_get_their_own_replies() {
    let cluster = Cluster::start(3).await;
    let node = cluster.node(cluster.follower().await);
    let names: Vec<_> = (0..200).map(|number| format!("env-{number}")).collect();
    let revisions = join_all(names.iter().map(|name| write(node, name))).await;
    node.consensus.read_index(PATIENCE).await.unwrap();
    for (name, revision) in names.iter().zip(revisions) {
        let written = query::environment(&node.consensus.state(), name).unwrap();
        assert_eq!(written.unwrap().revision, revision, "{name}");
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_takes_writes_and_reads_what_was_acknowledged_elsewhere() {
    let cluster = Cluster::start(3).await;
    for writer in 1..=3 {
        let environment = format!("env-{writer}");
        let revision = write(cluster.node(writer), &environment).await;
        for reader in cluster.running() {
            let index = reader.consensus.read_index(PATIENCE).await.unwrap();
            assert!(index >= revision, "{index} is older than {revision}");
            assert!(reader.has(&environment), "stale read");
        }
    }
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_writes_and_reads_leave_equal_nodes() {
    let cluster = Arc::new(Cluster::start(3).await);
    let writers = (0..60_u64).map(|number| {
        let cluster = Arc::clone(&cluster);
        tokio::spawn(async move {
            let node = cluster.node(number % 3 + 1);
            let revision = write(node, &format!("env-{number}")).await;
            assert!(node.consensus.read_index(PATIENCE).await.unwrap() >= revision);
            revision
        })
    });
    let mut revisions = BTreeSet::new();
    for writer in writers.collect::<Vec<_>>() {
        revisions.insert(writer.await.unwrap());
    }
    assert_eq!(revisions.len(), 60, "two writes had one revision");
    cluster.check_equal().await;
    Arc::into_inner(cluster).unwrap().finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retried_transaction_happens_once() {
    let cluster = Cluster::start(3).await;
    let txn = Txn {
        idempotency_key: "key".to_owned(),
        ..put("once")
    };
    let first = cluster
        .node(1)
        .consensus
        .propose(txn.clone(), PATIENCE)
        .await
        .unwrap();
    let Reply::Done {
        revision,
        duplicate: false,
        ..
    } = first
    else {
        panic!("{first:?}")
    };
    for node in cluster.running() {
        let again = node.consensus.propose(txn.clone(), PATIENCE).await.unwrap();
        assert_eq!(
            again,
            Reply::Done {
                revision,
                numbers: Vec::new(),
                duplicate: true,
                answer: Bytes::new(),
            }
        );
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn events_come_in_log_order_on_every_node() {
    let cluster = Cluster::start(3).await;
    let mut followers: Vec<_> = cluster
        .running()
        .map(|node| node.consensus.events())
        .collect();
    let mut revisions = Vec::new();
    for number in 0..10 {
        revisions.push(write(cluster.node(number % 3 + 1), &format!("env-{number}")).await);
    }
    for events in &mut followers {
        let mut seen = Vec::new();
        while seen.len() < revisions.len() {
            let batch: Arc<AppliedBatch> = tokio::time::timeout(PATIENCE, events.recv())
                .await
                .unwrap()
                .unwrap();
            assert!(!batch.reset);
            seen.extend(batch.events.iter().map(|event| event.revision));
        }
        assert_eq!(seen, revisions);
    }
    // Views that were grown from a state ahead of the events wait for this index.
    let node = cluster.node(1);
    let refused = Txn {
        preconditions: vec![Precondition {
            kind: ResourceKind::Environment,
            environment: String::new(),
            id: "env-1".to_owned(),
            revision: 0,
        }],
        ..put("env-1")
    };
    let reply = node.consensus.propose(refused, PATIENCE).await.unwrap();
    assert!(matches!(reply, Reply::Conflict { .. }), "{reply:?}");
    for events in &mut followers {
        let batch = tokio::time::timeout(PATIENCE, events.recv()).await;
        let batch = batch.unwrap().unwrap();
        assert!(
            batch.events.is_empty() && batch.index > revisions[9],
            "{batch:?}"
        );
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_resume_when_the_leader_stops_and_it_catches_up_later() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let old = cluster.leader().await;
    cluster.stop(old).await;

    let survivor = cluster.running().next().unwrap();
    write(survivor, "after").await;
    survivor.consensus.read_index(PATIENCE).await.unwrap();
    assert!(survivor.has("before") && survivor.has("after"));
    assert_ne!(cluster.leader().await, old);

    cluster.restart(old).await;
    cluster
        .node(old)
        .consensus
        .read_index(PATIENCE)
        .await
        .unwrap();
    assert!(cluster.node(old).has("before") && cluster.node(old).has("after"));
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_quorum_nothing_is_acknowledged() {
    let mut cluster = Cluster::start(3).await;
    let survivor = cluster.leader().await;
    for id in (1..=3).filter(|id| *id != survivor) {
        cluster.stop(id).await;
    }
    let node = cluster.node(survivor);
    let patience = Duration::from_secs(3);
    assert!(node.consensus.propose(put("lost"), patience).await.is_err());
    assert!(node.consensus.read_index(patience).await.is_err());
    assert!(!node.has("lost"));
    cluster.finish().await;
}

/// Streams of entries hold back answers that could confirm a stale read only while they know of a read.
#[tokio::test(flavor = "multi_thread")]
async fn a_read_that_waits_for_its_confirmation_is_announced() {
    let cluster = Cluster::start(3).await;
    let shared = &cluster.node(cluster.leader().await).consensus.shared;
    let deadline = tokio::time::Instant::now() + PATIENCE;
    {
        let confirming = read_index::on_this_node(&shared.raft, &shared.peers, deadline);
        let mut confirming = std::pin::pin!(confirming);
        let is_waiting = futures::poll!(&mut confirming).is_pending();
        assert_eq!(shared.peers.confirmations().are_awaited(), is_waiting);
    }
    assert!(!shared.peers.confirmations().are_awaited());
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_away_catches_up_from_a_snapshot() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let away = cluster.follower().await;
    cluster.stop(away).await;
    let leader = cluster.leader().await;
    for number in 0..20 {
        write(cluster.node(leader), &format!("meanwhile-{number}")).await;
    }
    for node in cluster.running() {
        node.consensus.read_index(PATIENCE).await.unwrap();
        node.snapshot_and_purge().await;
    }

    cluster.restart(away).await;
    let node = cluster.node(away);
    node.consensus.read_index(PATIENCE).await.unwrap();
    assert!(node.has("before") && node.has("meanwhile-19"));
    assert!(node.consensus.shared.snapshots.current().unwrap().is_some());
    write(node, "afterwards").await;
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_snapshot_is_made_anew_and_keeps_nobody_out() {
    let mut cluster = Cluster::start(3).await;
    let away = cluster.follower().await;
    cluster.stop(away).await;
    let leader = cluster.leader().await;
    for number in 0..20 {
        write(cluster.node(leader), &format!("meanwhile-{number}")).await;
    }
    for id in (1..=3).filter(|id| *id != away) {
        let node = cluster.node(id);
        node.consensus.read_index(PATIENCE).await.unwrap();
        node.snapshot_and_purge().await;
        let files = std::fs::read_dir(cluster.data_dir(id).join("snapshots")).unwrap();
        for file in files {
            let path = file.unwrap().path();
            let mut bytes = std::fs::read(&path).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            std::fs::write(&path, bytes).unwrap();
        }
    }

    cluster.restart(away).await;
    let node = cluster.node(away);
    node.consensus.read_index(PATIENCE).await.unwrap();
    assert!(node.has("meanwhile-19"));
    cluster.check_equal().await;
    cluster.finish().await;
}

/// A node alone, whose disk is in memory.
async fn alone_on(disk: &MemoryDisk, compaction: Compaction) -> Consensus {
    let (storage, writer) = disk.open(LogLimits::default()).unwrap();
    tokio::spawn(async move {
        loop {
            writer.write_queued();
            sleep(Duration::from_millis(20)).await;
        }
    });
    let address = "127.0.0.1:1".to_owned();
    let me = Member {
        id: 1,
        raft_address: address.clone(),
        grpc_address: address.clone(),
    };
    let tls = certificates();
    let ground = Ground {
        storage,
        connect: Arc::new(TlsConnect::new(&tls)),
        compaction,
    };
    let options = Options {
        node_id: 1,
        incarnation: incarnation(1),
        cluster_id: "test".to_owned(),
        data_dir: PathBuf::new(),
        raft_address: address.clone(),
        grpc_address: address,
        tls,
        timing: Timing::dev(),
        peers: Vec::new(),
        reserve_bytes: 1 << 20,
    };
    let consensus = Consensus::open_on(ground, options).await.unwrap();
    consensus.bootstrap(vec![me]).await.unwrap();
    consensus
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_waits_for_room_on_the_disk_and_the_node_goes_on() {
    let disk = MemoryDisk::new();
    let compaction = Compaction {
        snapshot_entries: 5,
        kept_entries: 5,
    };
    let consensus = alone_on(&disk, compaction).await;
    // Enough for writes, and not for a snapshot.
    disk.set_free_bytes((1 << 20) + 100);
    let write = async |environment: String| {
        let reply = consensus.propose(put(&environment), PATIENCE).await;
        assert!(matches!(reply, Ok(Reply::Done { .. })), "{reply:?}");
    };
    for number in 0..20 {
        write(format!("before-{number}")).await;
    }
    // Long enough for several attempts.
    sleep(Duration::from_secs(700)).await;
    write("after".to_owned()).await;
    assert_eq!(consensus.snapshot_bytes(), 0);

    disk.set_free_bytes(u64::MAX);
    sleep(Duration::from_secs(700)).await;
    assert!(consensus.snapshot_bytes() > 100);
    write("at-last".to_owned()).await;
    consensus.shutdown().await;
}

/// A leader applies what the others have made durable, and may die before its own log has it.
#[tokio::test(start_paused = true)]
async fn a_node_whose_state_is_ahead_of_its_log_starts_with_a_snapshot_as_new_as_the_state() {
    let disk = MemoryDisk::new();
    let compaction = Compaction {
        snapshot_entries: 5,
        kept_entries: 1_000,
    };
    let consensus = alone_on(&disk, compaction).await;
    let write = async |consensus: &Consensus, environment: String| {
        let reply = consensus.propose(put(&environment), PATIENCE).await;
        assert!(matches!(reply, Ok(Reply::Done { .. })), "{reply:?}");
    };
    for number in 0..10 {
        write(&consensus, format!("covered-{number}")).await;
    }
    while consensus.snapshot_bytes() == 0 {
        sleep(Duration::from_secs(1)).await;
    }
    write(&consensus, "ahead".to_owned()).await;
    let applied = consensus.status().applied;
    consensus.shutdown().await;
    drop(consensus);

    let (mut storage, writer) = disk.open(LogLimits::default()).unwrap();
    storage.log.truncate(applied, Box::new(|| {})).unwrap();
    assert!(writer.write_queued());
    assert_eq!(storage.log.reader().end().unwrap(), applied - 1);
    drop((storage, writer));

    let consensus = alone_on(&disk, compaction).await;
    let snapshot = consensus.shared.snapshots.current().unwrap().unwrap();
    assert_eq!(snapshot.applied().unwrap().index, applied);
    write(&consensus, "afterwards".to_owned()).await;
    consensus.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_with_a_full_disk_takes_nothing_more_and_goes_on() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let full = cluster.follower().await;
    cluster
        .node(full)
        .consensus
        .read_index(PATIENCE)
        .await
        .unwrap();
    cluster.stop(full).await;
    cluster.restart_full(full).await;
    cluster.leader().await;

    let leader = cluster.member_leader().await;
    write(cluster.node(leader), "after").await;
    let node = cluster.node(full);
    // It hears of the write, and does not get it.
    let late = node.consensus.read_index(Duration::from_secs(5)).await;
    assert!(matches!(late, Err(ReadError::Timeout)), "{late:?}");
    assert!(node.has("before") && !node.has("after"));

    cluster.stop(full).await;
    cluster.restart(full).await;
    let node = cluster.node(full);
    node.consensus.read_index(PATIENCE).await.unwrap();
    assert!(node.has("after"));
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_returns_under_a_new_id_from_a_snapshot() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let wiped = cluster.follower().await;
    cluster.stop(wiped).await;
    for node in cluster.running() {
        node.consensus.read_index(PATIENCE).await.unwrap();
        node.snapshot_and_purge().await;
    }

    cluster.add(4).await;
    let mut events = cluster.node(4).consensus.events();
    let Member {
        raft_address,
        grpc_address,
        ..
    } = cluster.members[3].clone();
    let leader = cluster.member_leader().await;
    let raft = &cluster.node(leader).consensus.shared.raft;
    raft.add_learner(
        4,
        PeerNode {
            raft_address,
            grpc_address,
        },
        true,
    )
    .await
    .unwrap();
    let voters: BTreeSet<u64> = (1..=4).filter(|id| *id != wiped).collect();
    raft.change_membership(voters.clone(), false).await.unwrap();

    let batch = tokio::time::timeout(PATIENCE, events.recv())
        .await
        .unwrap()
        .unwrap();
    assert!(batch.reset, "the installation is announced: {batch:?}");
    let new = cluster.node(4);
    write(new, "after").await;
    new.consensus.read_index(PATIENCE).await.unwrap();
    assert!(new.has("before") && new.has("after"));
    assert_eq!(new.consensus.status().voters, voters);
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_moves_on_request_from_any_node() {
    let cluster = Cluster::start(3).await;
    for asked in 1..=3 {
        let to = cluster.follower().await;
        cluster
            .node(asked)
            .consensus
            .transfer_leader(Some(to))
            .await
            .unwrap();
        assert_eq!(cluster.leader().await, to);
    }
    assert!(
        cluster
            .node(1)
            .consensus
            .transfer_leader(Some(9))
            .await
            .is_err()
    );
    write(cluster.node(1), "still-writable").await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_moves_to_a_live_node_whoever_is_asked() {
    let mut cluster = Cluster::start(3).await;
    for asked in 1..=3 {
        let before = cluster.leader().await;
        let consensus = &cluster.node(asked).consensus;
        consensus.transfer_leader(None).await.unwrap();
        assert_ne!(
            consensus.status().leader_id,
            Some(before),
            "by node {asked}"
        );
    }
    let (leader, dead) = (cluster.leader().await, cluster.follower().await);
    let metrics = cluster.node(leader).consensus.shared.raft.metrics();
    let is_present = || alive(&metrics.borrow_watched(), transfer::PRESENT).contains(&dead);
    // A new leader misses everybody until their first answers, which may come after they have stopped.
    until("the leader to hear it", || is_present().then_some(())).await;
    cluster.stop(dead).await;
    until("the leader to miss it", || (!is_present()).then_some(())).await;
    let asked = cluster.follower().await;
    let refused = cluster.node(asked).consensus.transfer_leader(Some(dead));
    let refused = refused.await.unwrap_err().to_string();
    assert!(refused.contains("does not answer"), "{refused}");
    assert_eq!(cluster.leader().await, leader);
    let consensus = &cluster.node(asked).consensus;
    consensus.transfer_leader(None).await.unwrap();
    assert_eq!(consensus.status().leader_id, Some(asked));
    cluster.finish().await;
}

/// The present leadership, with all that was acknowledged under it applied on `node`.
pub(super) async fn leadership(node: &Node) -> Leadership {
    let deadline = tokio::time::Instant::now() + PATIENCE;
    loop {
        if let Some(leadership) = node.consensus.leadership(PATIENCE).await {
            return leadership;
        }
        assert!(tokio::time::Instant::now() < deadline, "nobody leads");
        sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_decided_without_a_quorum_is_written_only_under_the_same_leader() {
    let cluster = Cluster::start(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let first = leadership(cluster.node(leader)).await;
    let write = async |node: u64, environment: &str| {
        let txn = Txn {
            idempotency_key: environment.to_owned(),
            ..put(environment)
        };
        let consensus = &cluster.node(node).consensus;
        let written = consensus.propose_under(first, &txn, PATIENCE);
        written.await.unwrap()
    };
    for (node, environment) in [(leader, "leading"), (follower, "following")] {
        let reply = write(node, environment).await;
        assert!(matches!(reply, Some(Reply::Done { .. })), "{reply:?}");
        // Who is to decide next has what was acknowledged.
        assert_eq!(leadership(cluster.node(follower)).await, first);
        assert!(cluster.node(follower).has(environment));
    }

    let consensus = &cluster.node(leader).consensus;
    consensus.transfer_leader(Some(follower)).await.unwrap();
    assert_eq!(write(leader, "deposed").await, None);
    assert_eq!(write(follower, "deposed").await, None);
    // A leadership that was won again is another one: somebody else may have written meanwhile.
    consensus.transfer_leader(Some(leader)).await.unwrap();
    assert_ne!(leadership(cluster.node(leader)).await, first);
    assert_eq!(write(leader, "late").await, None);
    assert_eq!(write(follower, "late").await, None);
    cluster.check_equal().await;
    let node = cluster.node(leader);
    assert!(!node.has("deposed") && !node.has("late"));
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_of_another_cluster_is_refused() {
    let cluster = Cluster::start(1).await;
    let peers = &cluster.node(1).consensus.shared.peers;
    let mut client = peers
        .client(Lane::Request, 1, &cluster.members[0].raft_address)
        .unwrap();
    let stamp = ClusterStamp {
        cluster_id: "other".to_owned(),
        from_node: 2,
        ..ClusterStamp::default()
    };
    let foreign = Envelope {
        stamp: Some(stamp),
        payload: Bytes::from_static(b"anything"),
    };
    for refused in [
        client.vote(foreign.clone()).await,
        client.pre_vote(foreign.clone()).await,
        client.append(foreign.clone()).await,
    ] {
        assert_eq!(refused.unwrap_err().code(), Code::PermissionDenied);
    }
    let answers = client.replicate(futures::stream::iter([foreign])).await;
    let refused = answers.unwrap().into_inner().message().await;
    assert_eq!(refused.unwrap_err().code(), Code::PermissionDenied);
    let unstamped = client.append(Envelope::default()).await;
    assert_eq!(unstamped.unwrap_err().code(), Code::InvalidArgument);
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_without_a_certificate_of_the_cluster_is_refused() {
    let cluster = Cluster::start(1).await;
    let stranger = certificates();
    let tls = tonic::transport::ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(&cluster.tls.ca_pem))
        .identity(Identity::from_pem(&stranger.cert_pem, &stranger.key_pem));
    let address = format!("https://{}", cluster.members[0].raft_address);
    let channel = tonic::transport::Endpoint::from_shared(address)
        .unwrap()
        .tls_config(tls)
        .unwrap()
        .connect_lazy();
    let mut client = tidegate_proto::raft::v1::raft_service_client::RaftServiceClient::new(channel);
    assert!(client.append(Envelope::default()).await.is_err());
    cluster.finish().await;
}
