//! Getting a transaction committed, from any node.

use std::{future::Future, time::Duration};

use bytes::Bytes;
use openraft::{
    Raft,
    errors::{ClientWriteError, Fatal},
    impls::ProgressResponder,
};
use tidegate_state::{Reply, Txn};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::{
    admission::admit,
    error::ProposeError,
    forward::{Forwarder, Leader},
    leadership::Leadership,
    space::Space,
    state_machine::StateMachine,
    status::Status,
    types::{Command, TypeConfig},
};

/// Pause before the leader is looked for again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Time the first attempt may take, so that a leader that hangs does not eat the whole deadline. Doubles with every
/// attempt that ends without an outcome, so that a log that is merely slow is not flooded with repetitions.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// How one attempt on one node ended.
#[derive(Debug)]
pub(crate) enum Attempt {
    /// Committed and applied; the encoded reply.
    Done(Bytes),
    /// This node does not lead; the one it believes does.
    NotLeader(Option<u64>),
    /// May or may not have happened; a retry with the same idempotency key is safe.
    Unknown(String),
    /// The leader does not take this transaction, now or later.
    Refused(String),
    /// The leader has no room for it now.
    DiskFull(String),
    /// The node is stopping.
    Stopped,
}

/// Proposes on this node, which may find that it does not lead, or not under this leadership.
pub(crate) async fn on_this_node(
    raft: &Raft<TypeConfig, StateMachine>,
    space: &Space,
    txn: Bytes,
    under: Option<Leadership>,
    deadline: Instant,
) -> Attempt {
    // A follower's disk says nothing about the leader's.
    if let Err(full) = space.check()
        && raft.is_leader()
    {
        return Attempt::DiskFull(full.to_string());
    }
    let write = async {
        let (responder, done) = ProgressResponder::complete_only();
        let mut write = raft.write(Command(txn)).responder(responder);
        // Consensus takes writes together that name the same leadership: all do, whether or not they care.
        let present = || Some(raft.as_leader().ok()?.to_committed_leader_id());
        if let Some(leader) = under.map(|Leadership(leader)| leader).or_else(present) {
            write = write.with_leader(leader);
        }
        write.await?;
        done.await.map_err(|_dropped| Fatal::Stopped)
    };
    match before(deadline, write).await {
        None => Attempt::Unknown("not committed in time".to_owned()),
        Some(Ok(Ok(written))) => Attempt::Done(written.data.0),
        Some(Ok(Err(ClientWriteError::ForwardToLeader(forward)))) => {
            Attempt::NotLeader(forward.leader_id)
        }
        Some(Ok(Err(other))) => Attempt::Unknown(other.to_string()),
        Some(Err(_fatal)) => Attempt::Stopped,
    }
}

/// Proposes until it is committed, refused by its own preconditions, or the deadline passes.
///
/// Every attempt carries the same idempotency key, so it happens once, whatever was lost on the way.
pub(crate) async fn until_done(
    raft: &Raft<TypeConfig, StateMachine>,
    space: &Space,
    forwarder: &Forwarder,
    status: impl Fn() -> Status,
    txn: &Txn,
    deadline: Instant,
) -> Result<Reply, ProposeError> {
    let encoded = Bytes::from(txn.encode());
    admit(txn, encoded.len())?;
    let mut patience = ATTEMPT_TIMEOUT;
    let mut may_have_happened = false;
    let mut hint = None;
    while Instant::now() < deadline {
        let known = status();
        let attempt_deadline = deadline.min(Instant::now() + patience);
        let target = hint.take().or(known.leader_id).unwrap_or(known.node_id);
        let attempt = match known.members.iter().find(|member| member.id == target) {
            Some(member) if target != known.node_id => {
                let leader = Leader {
                    node: target,
                    address: member.raft_address.clone(),
                    under: None,
                };
                let forwarded = forwarder.propose(leader, encoded.clone(), attempt_deadline);
                forwarded.await
            }
            _ => on_this_node(raft, space, encoded.clone(), None, attempt_deadline).await,
        };
        match attempt {
            Attempt::Done(reply) => return Ok(Reply::decode(&reply)?),
            Attempt::NotLeader(Some(leader)) if leader != target => hint = Some(leader),
            Attempt::NotLeader(_) => pause(deadline).await,
            Attempt::Unknown(why) => {
                tracing::debug!(why, target, "proposal without an outcome, retrying");
                may_have_happened = true;
                // One that fails at once needs no more time. A dead leader is asked dozens of times before there is a new
                // one, and whoever hangs then must not hold up the write.
                if Instant::now() >= attempt_deadline {
                    patience =
                        (patience * 2).min(deadline.saturating_duration_since(Instant::now()));
                }
                pause(deadline).await;
            }
            // That this attempt did nothing says nothing about those before it.
            Attempt::Refused(_) | Attempt::DiskFull(_) | Attempt::Stopped if may_have_happened => {
                return Err(ProposeError::Timeout);
            }
            Attempt::Refused(why) => return Err(ProposeError::Refused(why)),
            Attempt::DiskFull(why) => return Err(ProposeError::DiskFull(why)),
            Attempt::Stopped => return Err(ProposeError::Shutdown),
        }
    }
    Err(if may_have_happened {
        ProposeError::Timeout
    } else {
        ProposeError::NoLeader
    })
}

/// Proposes once, under one leadership. `None` if that has ended: nothing happened.
pub(crate) async fn under(
    leadership: Leadership,
    raft: &Raft<TypeConfig, StateMachine>,
    space: &Space,
    forwarder: &Forwarder,
    txn: &Txn,
    deadline: Instant,
) -> Result<Option<Reply>, ProposeError> {
    let encoded = Bytes::from(txn.encode());
    admit(txn, encoded.len())?;
    let deadline = deadline.min(Instant::now() + ATTEMPT_TIMEOUT);
    let under = Some(leadership);
    let attempt = if leadership.node() == *raft.node_id() {
        on_this_node(raft, space, encoded, under, deadline).await
    } else {
        let Some(address) = leadership.address(raft) else {
            return Ok(None);
        };
        let leader = Leader {
            node: leadership.node(),
            address,
            under,
        };
        forwarder.propose(leader, encoded, deadline).await
    };
    match attempt {
        Attempt::Done(reply) => Ok(Some(Reply::decode(&reply)?)),
        Attempt::NotLeader(_) => Ok(None),
        Attempt::Unknown(_) => Err(ProposeError::Timeout),
        Attempt::Refused(why) => Err(ProposeError::Refused(why)),
        Attempt::DiskFull(why) => Err(ProposeError::DiskFull(why)),
        Attempt::Stopped => Err(ProposeError::Shutdown),
    }
}

/// The output of `future`, or `None` once the deadline has passed.
pub(crate) async fn before<F: Future>(deadline: Instant, future: F) -> Option<F::Output> {
    timeout_at(deadline, future).await.ok()
}

/// Waits a little, never past the deadline.
pub(crate) async fn pause(deadline: Instant) {
    sleep_until(deadline.min(Instant::now() + RETRY_PAUSE)).await;
}
