//! Leadership transfer. The leader picks the successor, since only it knows each voter's liveness
//! and progress.

use std::time::Duration;

use openraft::{Raft, async_runtime::WatchReceiver as _};
use tidegate_proto::raft::v1::TransferLeaderRequest;
use tokio::{sync::watch, time::Instant};
use tonic::{Code, Request};

use crate::{
    attempt::{retry_delay, with_deadline},
    error::Error,
    members::{Outcome, alive, successor},
    options::Member,
    peers::{Peers, TrafficClass},
    state_machine::StateMachine,
    status::Status,
    types::TypeConfig,
};

/// The successor must have acknowledged this recently, since writes stall until it takes over or
/// another election finishes.
pub(crate) const LIVENESS_WINDOW: Duration = Duration::from_secs(1);

/// If this node leads, transfers leadership to `target` or to the most up-to-date live voter.
///
/// [`Outcome::Done`] means that the transfer was triggered, or that this node is `target`.
pub(crate) async fn transfer_local(
    raft: &Raft<TypeConfig, StateMachine>,
    target: Option<u64>,
) -> Outcome {
    // A newly elected leader has no acks yet.
    let deadline = Instant::now() + LIVENESS_WINDOW;
    let to = loop {
        let (status, live) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (
                Status::from_metrics(&metrics, 0),
                alive(&metrics, LIVENESS_WINDOW),
            )
        };
        if !status.is_leader {
            return Outcome::NotLeader(status.leader_id);
        }
        match successor(&status, &live, target) {
            Ok(to) if to == status.node_id => return Outcome::Done,
            Ok(to) => break to,
            Err(rejection) if Instant::now() >= deadline => {
                return Outcome::Rejected(rejection.to_string());
            }
            Err(_rejection) => retry_delay(deadline).await,
        }
    };
    tracing::info!(to, "transferring leadership");
    match raft.trigger().transfer_leader(to).await {
        Ok(()) => Outcome::Done,
        Err(fatal) => Outcome::Unknown(fatal.to_string()),
    }
}

async fn transfer_remote(
    peers: &Peers,
    leader: &Member,
    target: Option<u64>,
    deadline: Instant,
) -> Outcome {
    let mut client = match peers.client(TrafficClass::Request, leader.id, &leader.raft_address) {
        Ok(client) => client,
        Err(error) => return Outcome::Unknown(error.to_string()),
    };
    let mut request = Request::new(TransferLeaderRequest {
        stamp: peers.stamp_for(leader.id),
        to_node: target.unwrap_or_default(),
    });
    request.set_timeout(deadline.saturating_duration_since(Instant::now()));
    match with_deadline(deadline, client.transfer_leader(request)).await {
        None => Outcome::Unknown("no response from the leader in time".to_owned()),
        Some(Ok(_)) => Outcome::Done,
        Some(Err(status)) => {
            peers.check_eviction(&status);
            match status.code() {
                Code::Unavailable => Outcome::NotLeader(None),
                Code::FailedPrecondition => Outcome::Rejected(status.message().to_owned()),
                _ => Outcome::Unknown(status.to_string()),
            }
        }
    }
}

/// Requests one transfer from the current leader and waits until another node leads.
pub(crate) async fn transfer_and_wait(
    raft: &Raft<TypeConfig, StateMachine>,
    peers: &Peers,
    mut status: watch::Receiver<Status>,
    target: Option<u64>,
    deadline: Instant,
) -> Result<(), Error> {
    let failed = |reason: String| Err(Error::Transfer(reason));
    let old = loop {
        let current = status.borrow_and_update().clone();
        let leader = current
            .members
            .iter()
            .find(|m| Some(m.id) == current.leader_id);
        let outcome = match leader {
            None => Outcome::NotLeader(None),
            Some(leader) if leader.id == current.node_id => transfer_local(raft, target).await,
            Some(leader) => transfer_remote(peers, leader, target, deadline).await,
        };
        match (outcome, leader) {
            (Outcome::Done, Some(leader)) => break leader.id,
            (Outcome::Rejected(reason) | Outcome::Unknown(reason), _) => return failed(reason),
            _ if Instant::now() >= deadline => return failed("there is no leader".to_owned()),
            _ => retry_delay(deadline).await,
        }
    };
    if target == Some(old) {
        return Ok(());
    }
    let is_moved = |now: &Status| now.leader_id.is_some_and(|leader| leader != old);
    let new = match with_deadline(deadline, status.wait_for(is_moved)).await {
        Some(Ok(now)) => now.leader_id,
        Some(Err(_stopped)) => return failed("this node is stopping".to_owned()),
        None => return failed("no other node took over in time".to_owned()),
    };
    match (target, new) {
        (Some(target), Some(new)) if target != new => {
            failed(format!("node {new} was elected instead"))
        }
        _ => Ok(()),
    }
}
