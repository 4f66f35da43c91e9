//! A node's view of itself and the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    time::Duration,
};

use openraft::RaftMetrics;
use tokio::{sync::watch, time::sleep};

use crate::{
    options::Member,
    types::{TypeConfig, voters},
};

/// Grace period in which a deposed but responsive leader can still respond.
const DEPOSED_GRACE: Duration = Duration::from_millis(100);

/// A snapshot of a node's Raft status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    /// This node.
    pub node_id: u64,
    /// The last known leader.
    pub leader_id: Option<u64>,
    /// Current term.
    pub term: u64,
    /// `true` if this node considers itself the leader.
    pub is_leader: bool,
    /// Index of the newest log entry.
    pub last_log: u64,
    /// Index up to which entries are committed.
    pub committed: u64,
    /// Index up to which entries are applied and readable.
    pub applied: u64,
    /// All members, voters and learners.
    pub members: Vec<Member>,
    /// IDs of the voters among them.
    pub voters: BTreeSet<u64>,
    /// True during a joint configuration: a voter change is in progress or was interrupted.
    pub is_joint: bool,
    /// Index known to be replicated to each node; known on the leader only.
    pub matched: BTreeMap<u64, u64>,
}

impl Status {
    /// Summarises openraft's metrics. `applied` is the index visible to readers.
    pub(crate) fn from_metrics(metrics: &RaftMetrics<TypeConfig>, applied: u64) -> Self {
        let membership = metrics.membership_config.membership();
        let members = membership.nodes().map(|(id, node)| Member {
            id: *id,
            raft_address: node.raft_address.clone(),
            grpc_address: node.grpc_address.clone(),
        });
        let matched = metrics.replication.iter().flatten();
        let matched = matched.filter_map(|(id, log_id)| Some((*id, log_id.as_ref()?.index)));
        Self {
            node_id: metrics.id,
            leader_id: metrics.current_leader,
            term: metrics.current_term,
            is_leader: metrics.state.is_leader(),
            last_log: metrics.last_log_index.unwrap_or_default(),
            committed: metrics
                .local_committed
                .as_ref()
                .map_or(0, |log_id| log_id.index),
            applied,
            members: members.collect(),
            voters: voters(&metrics.membership_config),
            is_joint: membership.get_joint_config().len() > 1,
            matched: matched.collect(),
        }
    }
}

/// Waits for a leader's response. Returns `None` shortly after this node learns of a new leader.
///
/// A hung leader keeps its connections open, so the caller would otherwise wait for the full
/// timeout.
pub(crate) async fn unless_deposed<F: Future>(
    leader: u64,
    mut status: watch::Receiver<Status>,
    response: F,
) -> Option<F::Output> {
    let term = status.borrow().term;
    let is_replaced = |now: &Status| {
        let is_other = now.leader_id.is_some_and(|current| current != leader);
        is_other && now.term > term
    };
    let replaced = async {
        if status.wait_for(is_replaced).await.is_err() {
            // This node is stopping and gets no more updates.
            pending::<()>().await;
        }
        sleep(DEPOSED_GRACE).await;
    };
    tokio::select! {
        biased;
        response = response => Some(response),
        () = replaced => None,
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn stops_waiting_for_deposed_leader() {
        let status = |term, leader_id| Status {
            term,
            leader_id,
            ..Status::default()
        };
        let (current, receiver) = watch::channel(status(3, Some(1)));
        let mut response = pin!(unless_deposed(1, receiver, pending::<()>()));
        assert!(poll!(&mut response).is_pending());
        for still in [status(4, None), status(5, Some(1))] {
            current.send_replace(still);
            assert!(poll!(&mut response).is_pending());
        }
        current.send_replace(status(6, Some(2)));
        assert_eq!(response.await, None);
    }
}
