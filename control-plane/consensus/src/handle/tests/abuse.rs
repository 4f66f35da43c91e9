//! Peers that send nonsense, hang or fall silent: no node may end or wait for them.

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
    requests::{PATIENCE, leadership, put, write},
};
use crate::{
    Dismissal, Member, ProposeError,
    forward::TXNS_MAX,
    handle::node::Shared,
    peers::{Lane, Transport},
    propose,
    space::Space,
    types::{SnapshotMeta, Vote, encode},
};

fn client(cluster: &Cluster, node: u64) -> RaftServiceClient<Transport> {
    let position = usize::try_from(node - 1).unwrap();
    let peers = &cluster.node(node).consensus.shared.peers;
    peers
        .client(Lane::Request, node, &cluster.members[position].raft_address)
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn what_replicas_cannot_apply_never_enters_the_log() {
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
    let answer = client(&cluster, leader).forward(request).await.unwrap();
    let outcomes = answer.into_inner().outcomes;
    assert_eq!(outcomes.len(), 6);
    for (position, outcome) in outcomes.into_iter().enumerate() {
        let is_refused = matches!(outcome.kind, Some(Kind::Refused(_)));
        assert_eq!(is_refused, position != 2, "{position}: {outcome:?}");
    }
    assert!(cluster.node(leader).has("fine"));
    let crowded = ForwardRequest {
        stamp,
        txns: vec![Bytes::new(); TXNS_MAX + 1],
        ..ForwardRequest::default()
    };
    let refused = client(&cluster, leader).forward(crowded).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument, "{refused}");
    for node in cluster.running() {
        for txn in [&raised, &demanding] {
            let refused = node.consensus.propose(txn.clone(), PATIENCE).await;
            assert!(
                matches!(refused, Err(ProposeError::LevelTooNew { .. })),
                "{refused:?}"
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

/// It has a wrong address of another node, and takes itself for that one.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_calls_itself_stays() {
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
    for (from_node, expected) in [(1, None), (2, Some(Dismissal::Wiped))] {
        let request = CompareStateRequest {
            stamp: stamp(from_node),
            index: 1,
        };
        let refused = client(&cluster, 1).compare_state(request).await;
        assert_eq!(refused.unwrap_err().code(), Code::PermissionDenied);
        assert_eq!(consensus.dismissal(), expected);
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_hangs_costs_one_attempt_and_not_the_deadline() {
    let cluster = Cluster::start(1).await;
    let consensus = &cluster.node(1).consensus;
    // Takes connections and says nothing, like a process that is stopped.
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let asked = AtomicU32::new(0);
    let status = || {
        let mut status = consensus.status();
        if asked.fetch_add(1, Ordering::Relaxed) == 0 {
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
    let Shared {
        raft,
        forwarder,
        space,
        ..
    } = &*consensus.shared;
    let txn = Txn {
        idempotency_key: "key".to_owned(),
        ..put("done")
    };
    let deadline = Instant::now() + PATIENCE;
    let begun = Instant::now();
    let reply = propose::until_done(raft, space, forwarder, status, &txn, deadline)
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
    assert!(begun.elapsed() < PATIENCE / 3, "{:?}", begun.elapsed());
    cluster.finish().await;
}

/// The first attempt may have been committed by the leader that hangs.
#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_does_not_deny_what_an_earlier_attempt_may_have_done() {
    let cluster = Cluster::start(1).await;
    let consensus = &cluster.node(1).consensus;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let asked = AtomicU32::new(0);
    let status = || {
        let mut status = consensus.status();
        if asked.fetch_add(1, Ordering::Relaxed) == 0 {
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
    let Shared {
        raft, forwarder, ..
    } = &*consensus.shared;
    let full = Space::new(1, PathBuf::new(), u64::MAX, Arc::new(|| Ok(0)));
    let deadline = Instant::now() + PATIENCE;
    for expected_unknown in [true, false] {
        let txn = put("denied");
        let refused = propose::until_done(raft, &full, forwarder, status, &txn, deadline).await;
        let is_unknown = matches!(refused, Err(ProposeError::Timeout));
        assert_eq!(is_unknown, expected_unknown, "{refused:?}");
        assert!(refused.is_err());
    }
    cluster.finish().await;
}

/// Who takes a lost answer for the end of a leadership tells its client that nothing happened.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_answer_is_not_the_end_of_a_leadership() {
    let cluster = Cluster::start(3).await;
    for id in [cluster.leader().await, cluster.follower().await] {
        let node = cluster.node(id);
        let led = leadership(node).await;
        let Shared {
            raft,
            forwarder,
            space,
            ..
        } = &*node.consensus.shared;
        let txn = Txn {
            idempotency_key: format!("by-{id}"),
            ..put("late")
        };
        let past = Instant::now() - Duration::from_secs(1);
        let outcome = propose::under(led, raft, space, forwarder, &txn, past).await;
        assert!(
            matches!(outcome, Err(ProposeError::Timeout)),
            "{id}: {outcome:?}"
        );
    }
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_without_a_quorum_looks_for_another_before_the_deadline() {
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
    let Shared {
        raft,
        forwarder,
        space,
        ..
    } = &*consensus.shared;
    let txn = Txn {
        idempotency_key: "key".to_owned(),
        ..put("lost")
    };
    let deadline = Instant::now() + Duration::from_secs(4);
    let outcome = propose::until_done(raft, space, forwarder, status, &txn, deadline).await;
    assert!(outcome.is_err(), "{outcome:?}");
    assert!(looked.into_inner() >= 2, "one attempt took the whole time");
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_one_snapshot_comes_in_at_a_time() {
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
        let answer = async move { client.install_snapshot(ReceiverStream::new(receiver)).await };
        (sender, tokio::spawn(answer))
    };
    let incoming = &cluster.node(1).consensus.shared.incoming;
    let (holding, held) = begin();
    timeout(PATIENCE, async {
        while incoming.available_permits() > 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await
    .unwrap();

    let (_second, refused) = begin();
    assert_eq!(
        refused.await.unwrap().unwrap_err().code(),
        Code::Unavailable
    );

    // A stream that ends early is refused and makes room.
    drop(holding);
    assert_eq!(held.await.unwrap().unwrap_err().code(), Code::DataLoss);
    assert_eq!(incoming.available_permits(), 1);
    write(cluster.node(1), "still-alive").await;
    cluster.finish().await;
}
