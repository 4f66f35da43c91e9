//! Leadership transfer, and writes that are bound to one leader.

use openraft::async_runtime::WatchReceiver as _;
use tidegate_state::{Reply, Txn};

use super::{
    cluster::Cluster,
    requests::{TIMEOUT, leadership, put, until, write},
};
use crate::{members::alive, transfer};

#[tokio::test(flavor = "multi_thread")]
async fn leadership_moves_on_request_from_any_node() {
    let cluster = Cluster::start(3).await;
    for queried_node in 1..=3 {
        let to = cluster.follower().await;
        cluster
            .node(queried_node)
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
async fn leadership_transfers_to_live_node() {
    let mut cluster = Cluster::start(3).await;
    for queried_node in 1..=3 {
        let before = cluster.leader().await;
        let consensus = &cluster.node(queried_node).consensus;
        consensus.transfer_leader(None).await.unwrap();
        assert_ne!(
            consensus.status().leader_id,
            Some(before),
            "by node {queried_node}"
        );
    }
    let (leader, dead) = (cluster.leader().await, cluster.follower().await);
    let metrics = cluster.node(leader).consensus.shared.raft.metrics();
    let is_present = || alive(&metrics.borrow_watched(), transfer::LIVENESS_WINDOW).contains(&dead);
    // A new leader counts every member as down until its first ack, which may arrive after the
    // member has stopped.
    until("the leader to hear it", || is_present().then_some(())).await;
    cluster.stop(dead).await;
    until("the leader to miss it", || (!is_present()).then_some(())).await;
    let queried_node = cluster.follower().await;
    let rejected = cluster
        .node(queried_node)
        .consensus
        .transfer_leader(Some(dead));
    let rejected = rejected.await.unwrap_err().to_string();
    assert!(rejected.contains("is not responding"), "{rejected}");
    assert_eq!(cluster.leader().await, leader);
    let consensus = &cluster.node(queried_node).consensus;
    consensus.transfer_leader(None).await.unwrap();
    assert_eq!(consensus.status().leader_id, Some(queried_node));
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bound_write_requires_same_leadership() {
    let cluster = Cluster::start(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let first = leadership(cluster.node(leader)).await;
    let write = async |node: u64, environment: &str| {
        let txn = Txn {
            idempotency_key: environment.to_owned(),
            ..put(environment)
        };
        let consensus = &cluster.node(node).consensus;
        let written = consensus.propose_under(first, &txn, TIMEOUT);
        written.await.unwrap()
    };
    for (node, environment) in [(leader, "leading"), (follower, "following")] {
        let reply = write(node, environment).await;
        assert!(matches!(reply, Some(Reply::Done { .. })), "{reply:?}");
        // The node that decides next has all acknowledged writes.
        assert_eq!(leadership(cluster.node(follower)).await, first);
        assert!(cluster.node(follower).has(environment));
    }

    let consensus = &cluster.node(leader).consensus;
    consensus.transfer_leader(Some(follower)).await.unwrap();
    assert_eq!(write(leader, "deposed").await, None);
    assert_eq!(write(follower, "deposed").await, None);
    // A regained leadership is a different one: another leader may have written in between.
    consensus.transfer_leader(Some(leader)).await.unwrap();
    assert_ne!(leadership(cluster.node(leader)).await, first);
    assert_eq!(write(leader, "late").await, None);
    assert_eq!(write(follower, "late").await, None);
    cluster.check_equal().await;
    let node = cluster.node(leader);
    assert!(!node.has("deposed") && !node.has("late"));
    cluster.finish().await;
}
