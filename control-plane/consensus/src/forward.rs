//! Handing transactions to the leader, for a node that is not.
//!
//! Those that are ready at the same time travel together: a message costs both nodes more than a transaction in it.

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
    leadership::Leadership,
    peers::{Lane, Peers},
    propose::{Attempt, before},
    status::{Status, answer_of},
};

/// Most transactions of one message.
pub(crate) const TXNS_MAX: usize = 128;
/// Size from which on a transaction travels alone, in bytes.
const LARGE_BYTES: usize = 64 << 10;

/// The node that is taken for the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Leader {
    pub node: u64,
    pub address: String,
    /// The leadership without which the transaction does not hold.
    pub under: Option<Leadership>,
}

/// A transaction on its way.
#[derive(Debug)]
struct Proposal {
    leader: Leader,
    txn: Bytes,
    deadline: Instant,
    ended: oneshot::Sender<Attempt>,
}

/// Hands transactions to other nodes. Clones share the messages.
#[derive(Debug, Clone)]
pub(crate) struct Forwarder {
    ready: mpsc::Sender<Proposal>,
}

impl Forwarder {
    /// Sends as a part of `tasks`, and waits for nobody who does not lead any more.
    pub(crate) fn new(peers: Peers, status: watch::Receiver<Status>, tasks: &Tasks) -> Self {
        let (ready, proposals) = mpsc::channel(TXNS_MAX);
        let sending = send((peers, status), tasks.clone(), proposals);
        tasks.spawn("forwarding", sending);
        Self { ready }
    }

    /// Proposes a transaction on another node.
    pub(crate) async fn propose(&self, leader: Leader, txn: Bytes, deadline: Instant) -> Attempt {
        let (ended, attempt) = oneshot::channel();
        let proposal = Proposal {
            leader,
            txn,
            deadline,
            ended,
        };
        let attempt = async {
            if self.ready.send(proposal).await.is_err() {
                return Attempt::Stopped;
            }
            let cut_off = |_dropped| Attempt::Unknown("this node is stopping".to_owned());
            attempt.await.unwrap_or_else(cut_off)
        };
        let late = || Attempt::Unknown("no answer from the leader in time".to_owned());
        before(deadline, attempt).await.unwrap_or_else(late)
    }
}

impl Proposal {
    fn travels_with(&self, other: &Self) -> bool {
        let is_small = |proposal: &Self| proposal.txn.len() < LARGE_BYTES;
        self.leader == other.leader && is_small(self) && is_small(other)
    }
}

/// The way to other nodes, and what is known of them.
type Others = (Peers, watch::Receiver<Status>);

async fn send(others: Others, tasks: Tasks, mut proposals: mpsc::Receiver<Proposal>) {
    while let Some(first) = proposals.recv().await {
        // Whoever waited for the same thing is ready right after.
        yield_now().await;
        let mut ready = vec![first];
        while ready.len() < TXNS_MAX
            && let Ok(next) = proposals.try_recv()
        {
            ready.push(next);
        }
        for message in messages(ready) {
            tasks.spawn("forwarded proposals", exchange(others.clone(), message));
        }
    }
}

/// What is sent together, in order.
fn messages(ready: Vec<Proposal>) -> Vec<Vec<Proposal>> {
    let mut messages: Vec<Vec<Proposal>> = Vec::new();
    for next in ready {
        let joins = |message: &&mut Vec<Proposal>| {
            let last = message.last();
            last.is_some_and(|last| last.travels_with(&next))
        };
        let joined = messages.last_mut().filter(joins);
        match joined {
            Some(message) => message.push(next),
            None => messages.push(vec![next]),
        }
    }
    messages
}

/// Sends one message, and tells everyone what came of theirs.
async fn exchange(others: Others, message: Vec<Proposal>) {
    let Some(first) = message.first() else {
        return;
    };
    let leader = first.leader.clone();
    let latest = message.iter().map(|proposal| proposal.deadline).max();
    let deadline = latest.unwrap_or(first.deadline);
    let proposals = message.into_iter();
    let (txns, waiting): (_, Vec<_>) = proposals.map(|next| (next.txn, next.ended)).unzip();
    let (peers, status) = others;
    let (outcomes, otherwise) = match ask(&peers, status, &leader, txns, deadline).await {
        Ok(outcomes) => (outcomes, "no outcome in the answer".to_owned()),
        Err(why) => (Vec::new(), why),
    };
    let mut outcomes = outcomes.into_iter().map(Attempt::from);
    for ended in waiting {
        let unknown = || Attempt::Unknown(otherwise.clone());
        // Who gave up is nobody's loss.
        let _ = ended.send(outcomes.next().unwrap_or_else(unknown));
    }
}

/// The outcomes in order, or why none is known.
async fn ask(
    peers: &Peers,
    status: watch::Receiver<Status>,
    leader: &Leader,
    txns: Vec<Bytes>,
    deadline: Instant,
) -> Result<Vec<ForwardOutcome>, String> {
    let client = peers.client(Lane::Request, leader.node, &leader.address);
    let mut client = client.map_err(|error| error.to_string())?;
    let left = deadline.saturating_duration_since(Instant::now());
    let mut request = Request::new(ForwardRequest {
        stamp: peers.stamp_for(leader.node),
        txns,
        deadline_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
        term: leader.under.map_or(0, Leadership::term),
    });
    request.set_timeout(left);
    let answer = answer_of(leader.node, status, client.forward(request));
    match before(deadline, answer).await.flatten() {
        None => Err("no answer from the leader in time".to_owned()),
        Some(Ok(answer)) => Ok(answer.into_inner().outcomes),
        Some(Err(status)) => {
            peers.heed(&status);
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
            Some(Kind::Failed(why)) => Self::Unknown(why),
            Some(Kind::Refused(why)) => Self::Refused(why),
            Some(Kind::DiskFull(why)) => Self::DiskFull(why),
            None => Self::Unknown("an outcome of an unknown kind".to_owned()),
        }
    }
}

impl From<Attempt> for ForwardOutcome {
    fn from(attempt: Attempt) -> Self {
        let kind = match attempt {
            Attempt::Done(reply) => Kind::Reply(reply),
            Attempt::NotLeader(leader) => Kind::NotLeader(leader.unwrap_or_default()),
            Attempt::Unknown(why) => Kind::Failed(why),
            Attempt::Refused(why) => Kind::Refused(why),
            Attempt::DiskFull(why) => Kind::DiskFull(why),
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
    async fn a_node_that_stops_says_so_at_once() {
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
    async fn small_ones_for_the_same_leader_travel_together() {
        let proposal = |(node, size)| Proposal {
            leader: Leader {
                node,
                address: String::new(),
                under: None,
            },
            txn: vec![0; size].into(),
            deadline: Instant::now(),
            ended: oneshot::channel().0,
        };
        let ready = [(1, 1), (1, 2), (1, LARGE_BYTES), (1, 3), (2, 4), (2, 5)];
        let messages = messages(ready.map(proposal).into());
        let sizes = |message: &Vec<Proposal>| -> Vec<_> {
            message.iter().map(|proposal| proposal.txn.len()).collect()
        };
        let expected = [vec![1, 2], vec![LARGE_BYTES], vec![3], vec![4, 5]];
        assert_eq!(messages.iter().map(sizes).collect::<Vec<_>>(), expected);
    }
}
