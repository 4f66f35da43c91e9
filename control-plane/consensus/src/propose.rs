//! Commits a transaction from any node.

use std::time::Duration;

use bytes::Bytes;
use openraft::{
    Raft,
    errors::{ClientWriteError, Fatal},
    impls::ProgressResponder,
};
use tidegate_state::{Reply, Txn};
use tokio::time::Instant;

use crate::{
    admission::admit,
    attempt::{Attempt, retry_delay, with_deadline},
    disk_reserve::DiskReserve,
    error::ProposeError,
    forward::{Forwarder, Leader},
    leadership::Leadership,
    state_machine::StateMachine,
    status::Status,
    types::{Command, TypeConfig},
};

/// Timeout of the first attempt, so that a hung leader does not use up the whole deadline. Doubles
/// with each attempt that times out, so that a slow log is not flooded with retries.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Proposes on this node, which may not be the leader or may hold a different leadership.
pub(crate) async fn propose_local(
    raft: &Raft<TypeConfig, StateMachine>,
    reserve: &DiskReserve,
    txn: Bytes,
    under: Option<Leadership>,
    deadline: Instant,
) -> Attempt {
    // A follower's free disk space is no indication of the leader's.
    if let Err(full) = reserve.check_proposal(&txn)
        && raft.is_leader()
    {
        return Attempt::DiskFull(full.to_string());
    }
    let write = async {
        let (responder, done) = ProgressResponder::complete_only();
        let mut write = raft.write(Command(txn)).responder(responder);
        // openraft batches writes that name the same leader, so every write names one, even if it
        // is not bound.
        let current_leader = || Some(raft.as_leader().ok()?.to_committed_leader_id());
        if let Some(leader) = under
            .map(|Leadership(leader)| leader)
            .or_else(current_leader)
        {
            write = write.with_leader(leader);
        }
        write.await?;
        done.await.map_err(|_dropped| Fatal::Stopped)
    };
    match with_deadline(deadline, write).await {
        None => Attempt::Unknown("not committed in time".to_owned()),
        Some(Ok(Ok(written))) => Attempt::Done(written.data.0),
        Some(Ok(Err(ClientWriteError::ForwardToLeader(forward)))) => {
            Attempt::NotLeader(forward.leader_id)
        }
        Some(Ok(Err(other))) => Attempt::Unknown(other.to_string()),
        Some(Err(_fatal)) => Attempt::Stopped,
    }
}

/// Proposes until the transaction is committed, is rejected, or the deadline passes.
///
/// Every attempt carries the same idempotency key, so it applies once even if messages are lost.
pub(crate) async fn propose_with_retry(
    raft: &Raft<TypeConfig, StateMachine>,
    reserve: &DiskReserve,
    forwarder: &Forwarder,
    status: impl Fn() -> Status,
    txn: &Txn,
    deadline: Instant,
) -> Result<Reply, ProposeError> {
    let encoded = Bytes::from(txn.encode());
    admit(txn, encoded.len())?;
    let mut attempt_timeout = ATTEMPT_TIMEOUT;
    let mut may_have_committed = false;
    let mut hint = None;
    while Instant::now() < deadline {
        let current = status();
        let attempt_deadline = deadline.min(Instant::now() + attempt_timeout);
        let target = hint.take().or(current.leader_id).unwrap_or(current.node_id);
        let attempt = match current.members.iter().find(|member| member.id == target) {
            Some(member) if target != current.node_id => {
                let leader = Leader {
                    node: target,
                    address: member.raft_address.clone(),
                    under: None,
                };
                let forwarded = forwarder.propose(leader, encoded.clone(), attempt_deadline);
                forwarded.await
            }
            _ => propose_local(raft, reserve, encoded.clone(), None, attempt_deadline).await,
        };
        match attempt {
            Attempt::Done(reply) => return Ok(Reply::decode(&reply)?),
            Attempt::NotLeader(Some(leader)) if leader != target => hint = Some(leader),
            Attempt::NotLeader(_) => retry_delay(deadline).await,
            Attempt::Unknown(reason) => {
                tracing::debug!(reason, target, "proposal outcome unknown, retrying");
                may_have_committed = true;
                // Only a timeout extends the timeout. A dead leader fails fast dozens of times
                // before a new one is elected, and a node that hangs after that must not hold up
                // the write.
                if Instant::now() >= attempt_deadline {
                    attempt_timeout = (attempt_timeout * 2)
                        .min(deadline.saturating_duration_since(Instant::now()));
                }
                retry_delay(deadline).await;
            }
            // This attempt had no effect, but an earlier one may have.
            Attempt::Rejected(_) | Attempt::DiskFull(_) | Attempt::Stopped
                if may_have_committed =>
            {
                return Err(ProposeError::Timeout);
            }
            Attempt::Rejected(reason) => return Err(ProposeError::Rejected(reason)),
            Attempt::DiskFull(reason) => return Err(ProposeError::DiskFull(reason)),
            Attempt::Stopped => return Err(ProposeError::Shutdown),
        }
    }
    Err(if may_have_committed {
        ProposeError::Timeout
    } else {
        ProposeError::NoLeader
    })
}

/// Proposes once, bound to a leadership. Returns `None`, with nothing written, if leadership has
/// changed.
pub(crate) async fn under(
    leadership: Leadership,
    raft: &Raft<TypeConfig, StateMachine>,
    reserve: &DiskReserve,
    forwarder: &Forwarder,
    txn: &Txn,
    deadline: Instant,
) -> Result<Option<Reply>, ProposeError> {
    let encoded = Bytes::from(txn.encode());
    admit(txn, encoded.len())?;
    let deadline = deadline.min(Instant::now() + ATTEMPT_TIMEOUT);
    let under = Some(leadership);
    let attempt = if leadership.node() == *raft.node_id() {
        propose_local(raft, reserve, encoded, under, deadline).await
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
        Attempt::Rejected(reason) => Err(ProposeError::Rejected(reason)),
        Attempt::DiskFull(reason) => Err(ProposeError::DiskFull(reason)),
        Attempt::Stopped => Err(ProposeError::Shutdown),
    }
}
