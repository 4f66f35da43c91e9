//! Forwards transactions from a follower to the leader.
//!
//! Transactions that are ready together are batched, since a message costs both nodes more than a
//! transaction in it.

use bytes::Bytes;
use tidegate_proto::raft::v1::{ForwardOutcome, ForwardRequest, forward_outcome::Kind};
use tidegate_telemetry::tasks::Tasks;
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::yield_now,
    time::Instant,
};
use tonic::Request;

use crate::{
    attempt::{Attempt, with_deadline},
    leadership::Leadership,
    peers::{Peers, TrafficClass},
    status::{Status, unless_deposed},
};

/// Maximum transactions per message.
pub(crate) const TXNS_MAX: usize = 128;
/// Size in bytes from which a transaction is sent on its own.
const LARGE_BYTES: usize = 64 << 10;

/// The presumed leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Leader {
    pub node: u64,
    pub address: String,
    /// The leadership that the transaction is bound to, if any.
    pub under: Option<Leadership>,
}

/// A queued transaction.
#[derive(Debug)]
struct Proposal {
    leader: Leader,
    txn: Bytes,
    deadline: Instant,
    done: oneshot::Sender<Attempt>,
}

/// Forwards transactions to the leader. Clones share the queue.
#[derive(Debug, Clone)]
pub(crate) struct Forwarder {
    ready: mpsc::Sender<Proposal>,
}

impl Forwarder {
    /// Spawns the sender on `tasks`. It stops waiting for a leader that has been replaced.
    pub(crate) fn new(peers: Peers, status: watch::Receiver<Status>, tasks: &Tasks) -> Self {
        let (ready, proposals) = mpsc::channel(TXNS_MAX);
        let sending = send((peers, status), tasks.clone(), proposals);
        tasks.spawn("forwarding", sending);
        Self { ready }
    }

    /// Proposes a transaction on another node.
    pub(crate) async fn propose(&self, leader: Leader, txn: Bytes, deadline: Instant) -> Attempt {
        let (done, attempt) = oneshot::channel();
        let proposal = Proposal {
            leader,
            txn,
            deadline,
            done,
        };
        let attempt = async {
            if self.ready.send(proposal).await.is_err() {
                return Attempt::Stopped;
            }
            let stopping = |_dropped| Attempt::Unknown("this node is stopping".to_owned());
            attempt.await.unwrap_or_else(stopping)
        };
        let timed_out = || Attempt::Unknown("no response from the leader in time".to_owned());
        with_deadline(deadline, attempt)
            .await
            .unwrap_or_else(timed_out)
    }
}

impl Proposal {
    fn can_batch_with(&self, other: &Self) -> bool {
        let is_small = |proposal: &Self| proposal.txn.len() < LARGE_BYTES;
        self.leader == other.leader && is_small(self) && is_small(other)
    }
}

/// Peer connections and cluster status.
type PeerContext = (Peers, watch::Receiver<Status>);

async fn send(context: PeerContext, tasks: Tasks, mut proposals: mpsc::Receiver<Proposal>) {
    while let Some(first) = proposals.recv().await {
        // Yield so that proposals woken by the same event join this batch.
        yield_now().await;
        let mut ready = vec![first];
        while ready.len() < TXNS_MAX
            && let Ok(next) = proposals.try_recv()
        {
            ready.push(next);
        }
        for batch in batches(ready) {
            tasks.spawn("forwarded proposals", send_batch(context.clone(), batch));
        }
    }
}

/// Groups proposals into batches, preserving order.
fn batches(ready: Vec<Proposal>) -> Vec<Vec<Proposal>> {
    let mut batches: Vec<Vec<Proposal>> = Vec::new();
    for next in ready {
        let joins = |batch: &&mut Vec<Proposal>| {
            let last = batch.last();
            last.is_some_and(|last| last.can_batch_with(&next))
        };
        let joined = batches.last_mut().filter(joins);
        match joined {
            Some(batch) => batch.push(next),
            None => batches.push(vec![next]),
        }
    }
    batches
}

/// Sends one batch and reports each proposal's outcome.
async fn send_batch(context: PeerContext, batch: Vec<Proposal>) {
    let Some(first) = batch.first() else {
        return;
    };
    let leader = first.leader.clone();
    let latest = batch.iter().map(|proposal| proposal.deadline).max();
    let deadline = latest.unwrap_or(first.deadline);
    let proposals = batch.into_iter();
    let (txns, waiting): (_, Vec<_>) = proposals.map(|next| (next.txn, next.done)).unzip();
    let (peers, status) = context;
    let (outcomes, fallback_reason) = match forward(&peers, status, &leader, txns, deadline).await {
        Ok(outcomes) => (outcomes, "no outcome in the response".to_owned()),
        Err(reason) => (Vec::new(), reason),
    };
    let mut outcomes = outcomes.into_iter().map(Attempt::from);
    for done in waiting {
        let unknown = || Attempt::Unknown(fallback_reason.clone());
        // The caller may have given up.
        let _ = done.send(outcomes.next().unwrap_or_else(unknown));
    }
}

/// Returns the outcomes in order, or the reason why they are unknown.
async fn forward(
    peers: &Peers,
    status: watch::Receiver<Status>,
    leader: &Leader,
    txns: Vec<Bytes>,
    deadline: Instant,
) -> Result<Vec<ForwardOutcome>, String> {
    let client = peers.client(TrafficClass::Request, leader.node, &leader.address);
    let mut client = client.map_err(|error| error.to_string())?;
    let remaining = deadline.saturating_duration_since(Instant::now());
    let mut request = Request::new(ForwardRequest {
        stamp: peers.stamp_for(leader.node),
        txns,
        deadline_ms: u32::try_from(remaining.as_millis()).unwrap_or(u32::MAX),
        term: leader.under.map_or(0, Leadership::term),
    });
    request.set_timeout(remaining);
    let response = unless_deposed(leader.node, status, client.forward(request));
    match with_deadline(deadline, response).await.flatten() {
        None => Err("no response from the leader in time".to_owned()),
        Some(Ok(response)) => Ok(response.into_inner().outcomes),
        Some(Err(status)) => {
            peers.check_eviction(&status);
            Err(status.to_string())
        }
    }
}

impl From<ForwardOutcome> for Attempt {
    fn from(outcome: ForwardOutcome) -> Self {
        match outcome.kind {
            Some(Kind::Reply(reply)) => Self::Done(reply),
            Some(Kind::NotLeader(0)) => Self::NotLeader(None),
            Some(Kind::NotLeader(leader)) => Self::NotLeader(Some(leader)),
            Some(Kind::Failed(reason)) => Self::Unknown(reason),
            Some(Kind::Refused(reason)) => Self::Rejected(reason),
            Some(Kind::DiskFull(reason)) => Self::DiskFull(reason),
            None => Self::Unknown("unknown outcome kind".to_owned()),
        }
    }
}

impl From<Attempt> for ForwardOutcome {
    fn from(attempt: Attempt) -> Self {
        let kind = match attempt {
            Attempt::Done(reply) => Kind::Reply(reply),
            Attempt::NotLeader(leader) => Kind::NotLeader(leader.unwrap_or_default()),
            Attempt::Unknown(reason) => Kind::Failed(reason),
            Attempt::Rejected(reason) => Kind::Refused(reason),
            Attempt::DiskFull(reason) => Kind::DiskFull(reason),
            Attempt::Stopped => Kind::Failed("the node is stopping".to_owned()),
        };
        Self { kind: Some(kind) }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn stopping_node_fails_immediately() {
        let (ready, proposals) = mpsc::channel(1);
        drop(proposals);
        let leader = Leader {
            node: 1,
            address: String::new(),
            under: None,
        };
        let deadline = Instant::now() + Duration::from_secs(60);
        let forwarder = Forwarder { ready };
        let attempt = forwarder.propose(leader, Bytes::new(), deadline).await;
        assert!(matches!(attempt, Attempt::Stopped), "{attempt:?}");
    }

    #[tokio::test]
    async fn batches_small_txns_for_same_leader() {
        let proposal = |(node, size)| Proposal {
            leader: Leader {
                node,
                address: String::new(),
                under: None,
            },
            txn: vec![0; size].into(),
            deadline: Instant::now(),
            done: oneshot::channel().0,
        };
        let ready = [(1, 1), (1, 2), (1, LARGE_BYTES), (1, 3), (2, 4), (2, 5)];
        let batches = batches(ready.map(proposal).into());
        let sizes = |batch: &Vec<Proposal>| -> Vec<_> {
            batch.iter().map(|proposal| proposal.txn.len()).collect()
        };
        let expected = [vec![1, 2], vec![LARGE_BYTES], vec![3], vec![4, 5]];
        assert_eq!(batches.iter().map(sizes).collect::<Vec<_>>(), expected);
    }
}
