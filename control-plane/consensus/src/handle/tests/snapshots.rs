//! Catching up from snapshots, with corrupt files and full disks.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use tidegate_state::Reply;
use tidegate_storage::{LogLimits, MemoryDisk};
use tokio::time::sleep;

use super::{
    cluster::Cluster,
    node::{certificates, incarnation},
    requests::{TIMEOUT, put, write},
};
use crate::{
    Compaction, Consensus, Member, NodeIo, Options, ProposeError, ReadError, Timing,
    peers::TlsConnect, types::PeerNode,
};

#[tokio::test(flavor = "multi_thread")]
async fn lagging_node_catches_up_from_snapshot() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let away = cluster.follower().await;
    cluster.stop(away).await;
    let leader = cluster.leader().await;
    for number in 0..20 {
        write(cluster.node(leader), &format!("meanwhile-{number}")).await;
    }
    for node in cluster.running() {
        node.consensus.read_index(TIMEOUT).await.unwrap();
        node.snapshot_and_purge().await;
    }

    cluster.restart(away).await;
    let node = cluster.node(away);
    node.consensus.read_index(TIMEOUT).await.unwrap();
    assert!(node.has("before") && node.has("meanwhile-19"));
    assert!(node.consensus.shared.snapshots.current().unwrap().is_some());
    write(node, "afterwards").await;
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rebuilds_corrupt_snapshot() {
    let mut cluster = Cluster::start(3).await;
    let away = cluster.follower().await;
    cluster.stop(away).await;
    let leader = cluster.leader().await;
    for number in 0..20 {
        write(cluster.node(leader), &format!("meanwhile-{number}")).await;
    }
    for id in (1..=3).filter(|id| *id != away) {
        let node = cluster.node(id);
        node.consensus.read_index(TIMEOUT).await.unwrap();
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
    node.consensus.read_index(TIMEOUT).await.unwrap();
    assert!(node.has("meanwhile-19"));
    cluster.check_equal().await;
    cluster.finish().await;
}

/// Starts a single-node cluster on an in-memory disk.
async fn single_node_on(disk: &MemoryDisk, compaction: Compaction) -> Consensus {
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
    let io = NodeIo {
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
    let consensus = Consensus::open_on(io, options).await.unwrap();
    consensus.bootstrap(vec![me]).await.unwrap();
    consensus
}

#[tokio::test(start_paused = true)]
async fn snapshot_waits_for_disk_space() {
    let disk = MemoryDisk::new();
    let compaction = Compaction {
        snapshot_entries: 5,
        kept_entries: 5,
    };
    let consensus = single_node_on(&disk, compaction).await;
    // Enough for writes, and not for a snapshot.
    disk.set_free_bytes((1 << 20) + 100);
    let write = async |environment: String| {
        let reply = consensus.propose(put(&environment), TIMEOUT).await;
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
async fn snapshots_state_ahead_of_log_on_start() {
    let disk = MemoryDisk::new();
    let compaction = Compaction {
        snapshot_entries: 5,
        kept_entries: 1_000,
    };
    let consensus = single_node_on(&disk, compaction).await;
    let write = async |consensus: &Consensus, environment: String| {
        let reply = consensus.propose(put(&environment), TIMEOUT).await;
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

    let consensus = single_node_on(&disk, compaction).await;
    let snapshot = consensus.shared.snapshots.current().unwrap().unwrap();
    assert_eq!(snapshot.applied().unwrap().index, applied);
    write(&consensus, "afterwards".to_owned()).await;
    consensus.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn full_follower_rejects_entries_and_keeps_running() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let full = cluster.follower().await;
    cluster
        .node(full)
        .consensus
        .read_index(TIMEOUT)
        .await
        .unwrap();
    cluster.stop(full).await;
    cluster.restart_full(full).await;
    cluster.leader().await;

    let leader = cluster.member_leader().await;
    write(cluster.node(leader), "after").await;
    let node = cluster.node(full);
    // It learns of the write but does not store it.
    let late = node.consensus.read_index(Duration::from_secs(5)).await;
    assert!(matches!(late, Err(ReadError::Timeout)), "{late:?}");
    assert!(node.has("before") && !node.has("after"));

    cluster.stop(full).await;
    cluster.restart(full).await;
    let node = cluster.node(full);
    node.consensus.read_index(TIMEOUT).await.unwrap();
    assert!(node.has("after"));
    cluster.check_equal().await;
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_of_full_disks_elects_a_leader_and_commits_only_withdrawals() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    cluster.check_equal().await;
    for id in 1..=3 {
        cluster.stop(id).await;
    }
    for id in 1..=3 {
        cluster.restart_full(id).await;
    }
    let node = cluster.node(cluster.follower().await);
    let mut txn = put("after");
    assert!(node.consensus.propose(txn.clone(), TIMEOUT).await.is_err());
    txn.uses_reserve = true;
    node.consensus.propose(txn, TIMEOUT).await.unwrap();
    node.consensus.read_index(TIMEOUT).await.unwrap();
    assert!(node.has("after"));
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_a_full_follower_has_rejected_blocks_no_withdrawal() {
    let mut cluster = Cluster::start(3).await;
    let full = cluster.follower().await;
    cluster.stop(full).await;
    let leader = cluster.member_leader().await;
    write(cluster.node(leader), "ordinary").await;
    // Without that entry, the full node cannot be elected.
    cluster.restart_full(full).await;
    let other = (1..=3).find(|id| ![full, leader].contains(id)).unwrap();
    cluster.stop(other).await;

    let consensus = &cluster.node(leader).consensus;
    let mut withdrawal = put("withdrawal");
    withdrawal.uses_reserve = true;
    consensus.propose(withdrawal, TIMEOUT).await.unwrap();
    let rejected = consensus.propose(put("later"), TIMEOUT).await;
    let names_node = |reason: &str| reason.contains(&format!("node {full}"));
    assert!(
        matches!(&rejected, Err(ProposeError::DiskFull(reason)) if names_node(reason)),
        "{rejected:?}"
    );
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_returns_under_a_new_id_from_a_snapshot() {
    let mut cluster = Cluster::start(3).await;
    write(cluster.node(1), "before").await;
    let wiped = cluster.follower().await;
    cluster.stop(wiped).await;
    for node in cluster.running() {
        node.consensus.read_index(TIMEOUT).await.unwrap();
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

    let batch = tokio::time::timeout(TIMEOUT, events.recv())
        .await
        .unwrap()
        .unwrap();
    assert!(batch.reset, "the installation is announced: {batch:?}");
    let new = cluster.node(4);
    write(new, "after").await;
    new.consensus.read_index(TIMEOUT).await.unwrap();
    assert!(new.has("before") && new.has("after"));
    assert_eq!(new.consensus.status().voters, voters);
    cluster.check_equal().await;
    cluster.finish().await;
}
