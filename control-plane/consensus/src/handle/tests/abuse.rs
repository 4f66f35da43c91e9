//! Misbehaving peers that send garbage or hang. No node may crash or block on them.

use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use tidegate_proto::raft::v1::{
    ClusterStamp, CompareStateRequest, ForwardRequest, SnapshotChunk, forward_outcome::Kind,
    raft_service_client::RaftServiceClient,
};
use tidegate_state::{Reply, Txn, level, op::SetFeatureLevel};
use tokio::{
    net::TcpListener,
    sync::mpsc,
    time::{Instant, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

use super::{
    cluster::Cluster,
    requests::{TIMEOUT, leadership, put, write},
};
use crate::{
    EvictionReason, Member, ProposeError,
    disk_reserve::DiskReserve,
    forward::TXNS_MAX,
    handle::node::NodeState,
    peers::{TrafficClass, Transport},
    propose,
    types::{SnapshotMeta, Vote, encode},
};

fn client(cluster: &Cluster, node: u64) -> RaftServiceClient<Transport> {
    let position = usize::try_from(node - 1).unwrap();
    let peers = &cluster.node(node).consensus.shared.peers;
    peers
        .client(
            TrafficClass::Request,
            node,
            &cluster.members[position].raft_address,
        )
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_unsupported_transactions() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let newer = level::SUPPORTED + 1;
    let raised = Txn {
        ops: vec![SetFeatureLevel { level: newer }.into()],
        ..put("raised")
    };
    let demanding = Txn {
        min_level: newer,
        ..put("demanding")
    };
    // Field 6, an operation, of kind 9999, without content.
    let unknown = Bytes::from_static(&[0x32, 0x04, 0xfa, 0xf0, 0x04, 0x00]);
    let too_large = vec![0; tidegate_state::TXN_BYTES_MAX + 1].into();
    let stamp = cluster.node(1).consensus.shared.peers.stamp();
    let request = ForwardRequest {
        stamp: stamp.clone(),
        txns: vec![
            raised.encode().into(),
            demanding.encode().into(),
            put("fine").encode().into(),
            unknown,
            Bytes::from_static(b"nonsense"),
            too_large,
        ],
        deadline_ms: 5_000,
        term: 0,
    };
    let response = client(&cluster, leader).forward(request).await.unwrap();
    let outcomes = response.into_inner().outcomes;
    assert_eq!(outcomes.len(), 6);
    for (position, outcome) in outcomes.into_iter().enumerate() {
        let is_rejected = matches!(outcome.kind, Some(Kind::Refused(_)));
        assert_eq!(is_rejected, position != 2, "{position}: {outcome:?}");
    }
    assert!(cluster.node(leader).has("fine"));
    let crowded = ForwardRequest {
        stamp,
        txns: vec![Bytes::new(); TXNS_MAX + 1],
        ..ForwardRequest::default()
    };
    let rejected = client(&cluster, leader).forward(crowded).await.unwrap_err();
    assert_eq!(rejected.code(), Code::InvalidArgument, "{rejected}");
    for node in cluster.running() {
        for txn in [&raised, &demanding] {
            let rejected = node.consensus.propose(txn.clone(), TIMEOUT).await;
            assert!(
                matches!(rejected, Err(ProposeError::LevelTooNew { .. })),
                "{rejected:?}"
            );
        }
        write(
            node,
            &format!("still-alive-{}", node.consensus.status().node_id),
        )
        .await;
    }
    cluster.check_equal().await;
    cluster.finish().await;
}

/// It has a wrong address for a peer and so calls itself.
#[tokio::test(flavor = "multi_thread")]
async fn self_call_does_not_evict() {
    let cluster = Cluster::start(1).await;
    let consensus = &cluster.node(1).consensus;
    let stamp = |from_node| {
        let stamp = consensus.shared.peers.stamp();
        stamp.map(|stamp| ClusterStamp {
            from_node,
            to_incarnation: Bytes::from_static(&[9; 16]),
            ..stamp
        })
    };
    for (from_node, expected) in [(1, None), (2, Some(EvictionReason::Wiped))] {
        let request = CompareStateRequest {
            stamp: stamp(from_node),
            index: 1,
        };
        let rejected = client(&cluster, 1).compare_state(request).await;
        assert_eq!(rejected.unwrap_err().code(), Code::PermissionDenied);
        assert_eq!(consensus.eviction_reason(), expected);
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hung_leader_costs_one_attempt() {
    let cluster = Cluster::start(1).await;
    let consensus = &cluster.node(1).consensus;
    // Accepts connections and never responds, like a paused process.
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let call_count = AtomicU32::new(0);
    let status = || {
        let mut status = consensus.status();
        if call_count.fetch_add(1, Ordering::Relaxed) == 0 {
            let (raft_address, grpc_address) = (address.clone(), address.clone());
            status.members.push(Member {
                id: 2,
                raft_address,
                grpc_address,
            });
            status.leader_id = Some(2);
        }
        status
    };
    let NodeState {
        raft,
        forwarder,
        reserve,
        ..
    } = &*consensus.shared;
    let txn = Txn {
        idempotency_key: "key".to_owned(),
        ..put("done")
    };
    let deadline = Instant::now() + TIMEOUT;
    let started = Instant::now();
    let reply = propose::propose_with_retry(raft, reserve, forwarder, status, &txn, deadline)
        .await
        .unwrap();
    assert!(
        matches!(
            reply,
            Reply::Done {
                duplicate: false,
                ..
            }
        ),
        "{reply:?}"
    );
    assert!(started.elapsed() < TIMEOUT / 3, "{:?}", started.elapsed());
    cluster.finish().await;
}

/// The first attempt may have been committed by the leader that hangs.
#[tokio::test(flavor = "multi_thread")]
async fn disk_full_after_timeout_keeps_outcome_unknown() {
    let cluster = Cluster::start(1).await;
    let consensus = &cluster.node(1).consensus;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let call_count = AtomicU32::new(0);
    let status = || {
        let mut status = consensus.status();
        if call_count.fetch_add(1, Ordering::Relaxed) == 0 {
            let (raft_address, grpc_address) = (address.clone(), address.clone());
            status.members.push(Member {
                id: 2,
                raft_address,
                grpc_address,
            });
            status.leader_id = Some(2);
        }
        status
    };
    let NodeState {
        raft, forwarder, ..
    } = &*consensus.shared;
    let full = DiskReserve::new(1, PathBuf::new(), u64::MAX, Arc::new(|| Ok(0)));
    let deadline = Instant::now() + TIMEOUT;
    for expected_unknown in [true, false] {
        let txn = put("denied");
        let rejected =
            propose::propose_with_retry(raft, &full, forwarder, status, &txn, deadline).await;
        let is_unknown = matches!(rejected, Err(ProposeError::Timeout));
        assert_eq!(is_unknown, expected_unknown, "{rejected:?}");
        assert!(rejected.is_err());
    }
    cluster.finish().await;
}

/// Treating a lost response as a leadership change would wrongly report that nothing was written.
#[tokio::test(flavor = "multi_thread")]
async fn lost_response_is_not_leadership_change() {
    let cluster = Cluster::start(3).await;
    for id in [cluster.leader().await, cluster.follower().await] {
        let node = cluster.node(id);
        let led = leadership(node).await;
        let NodeState {
            raft,
            forwarder,
            reserve,
            ..
        } = &*node.consensus.shared;
        let txn = Txn {
            idempotency_key: format!("by-{id}"),
            ..put("late")
        };
        let past = Instant::now() - Duration::from_secs(1);
        let outcome = propose::under(led, raft, reserve, forwarder, &txn, past).await;
        assert!(
            matches!(outcome, Err(ProposeError::Timeout)),
            "{id}: {outcome:?}"
        );
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_without_quorum_retries_before_deadline() {
    let mut cluster = Cluster::start(3).await;
    let survivor = cluster.leader().await;
    for id in (1..=3).filter(|id| *id != survivor) {
        cluster.stop(id).await;
    }
    let consensus = &cluster.node(survivor).consensus;
    let looked = AtomicU32::new(0);
    let before = consensus.status();
    let status = || {
        looked.fetch_add(1, Ordering::Relaxed);
        before.clone()
    };
    let NodeState {
        raft,
        forwarder,
        reserve,
        ..
    } = &*consensus.shared;
    let txn = Txn {
        idempotency_key: "key".to_owned(),
        ..put("lost")
    };
    let deadline = Instant::now() + Duration::from_secs(4);
    let outcome =
        propose::propose_with_retry(raft, reserve, forwarder, status, &txn, deadline).await;
    assert!(outcome.is_err(), "{outcome:?}");
    assert!(looked.into_inner() >= 2, "one attempt took the whole time");
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn receives_one_snapshot_at_a_time() {
    let cluster = Cluster::start(1).await;
    let header = encode(&(Vote::new(1, 1), SnapshotMeta::default())).unwrap();
    let first = SnapshotChunk {
        stamp: cluster.node(1).consensus.shared.peers.stamp(),
        header: header.into(),
        ..SnapshotChunk::default()
    };
    let begin = || {
        let (sender, receiver) = mpsc::channel(1);
        sender.try_send(first.clone()).unwrap();
        let mut client = client(&cluster, 1);
        let response = async move { client.install_snapshot(ReceiverStream::new(receiver)).await };
        (sender, tokio::spawn(response))
    };
    let incoming = &cluster.node(1).consensus.shared.incoming;
    let (holding, held) = begin();
    timeout(TIMEOUT, async {
        while incoming.available_permits() > 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await
    .unwrap();

    let (_second, rejected) = begin();
    assert_eq!(
        rejected.await.unwrap().unwrap_err().code(),
        Code::Unavailable
    );

    // A truncated stream is rejected and frees the slot.
    drop(holding);
    assert_eq!(held.await.unwrap().unwrap_err().code(), Code::DataLoss);
    assert_eq!(incoming.available_permits(), 1);
    write(cluster.node(1), "still-alive").await;
    cluster.finish().await;
}
