//! Applies a membership change on the leader, or forwards it there.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use openraft::{
    ChangeMembers, Instant as _, Raft, RaftMetrics,
    async_runtime::WatchReceiver as _,
    errors::{ClientWriteError, RaftError},
};
use tidegate_proto::raft::v1 as pb;
use tidegate_telemetry::tasks::Tasks;
use tokio::time::Instant;
use tonic::{Code, Request};

use super::{
    rules::{ChangeRejection, MemberChange, check},
    wire::to_wire,
};
use crate::{
    attempt::{retry_delay, with_deadline},
    error::MembershipChangeError,
    options::Member,
    peers::{Peers, TrafficClass},
    state_machine::StateMachine,
    status::Status,
    types::{PeerNode, TypeConfig},
};

/// A node that acknowledged nothing for this long counts as dead.
pub(crate) const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for a new leader to get acks from all live nodes.
const FIRST_ACK_TIMEOUT: Duration = Duration::from_secs(1);

/// Outcome of one attempt on one node.
#[derive(Debug)]
pub(crate) enum Outcome {
    Done,
    /// This node is not the leader; carries a leader hint.
    NotLeader(Option<u64>),
    /// Nothing was changed.
    Rejected(String),
    /// The change may have been applied, fully or in part.
    Unknown(String),
}

/// Returns the nodes that acknowledged within `within`, plus the leader itself.
pub(crate) fn alive(metrics: &RaftMetrics<TypeConfig>, within: Duration) -> BTreeSet<u64> {
    let acks = metrics.heartbeat.iter().flatten();
    let alive = acks.filter(|(_, at)| at.is_some_and(|at| at.elapsed() < within));
    alive.map(|(id, _)| *id).chain([metrics.id]).collect()
}

/// Applies a change on this node, if it is the leader and the change is safe.
pub(crate) async fn change_local(
    raft: &Raft<TypeConfig, StateMachine>,
    tasks: &Tasks,
    change: MemberChange,
    deadline: Instant,
) -> Outcome {
    // A newly elected leader has no acks yet.
    let ack_deadline = deadline.min(Instant::now() + FIRST_ACK_TIMEOUT);
    loop {
        let (status, alive) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (
                Status::from_metrics(&metrics, 0),
                alive(&metrics, LIVENESS_TIMEOUT),
            )
        };
        if !status.is_leader {
            return Outcome::NotLeader(status.leader_id);
        }
        match check(&change, &status, &alive) {
            Ok(()) => break,
            Err(ChangeRejection::NoQuorum { .. }) if Instant::now() < ack_deadline => {
                retry_delay(ack_deadline).await
            }
            Err(rejection) => return Outcome::Rejected(rejection.to_string()),
        }
    }
    tracing::info!(?change, "changing membership");
    let raft = raft.clone();
    // A change takes two log entries. Spawn it so that a cancelled caller does not leave it half
    // done.
    let changing = tasks.spawn(
        "membership change",
        async move { apply(&raft, change).await },
    );
    match with_deadline(deadline, changing).await {
        Some(Ok(Some(outcome))) => outcome,
        Some(Ok(None) | Err(_)) => Outcome::Unknown("the node is stopping".to_owned()),
        None => Outcome::Unknown("not confirmed in time".to_owned()),
    }
}

async fn change_remote(
    peers: &Peers,
    leader: &Member,
    change: &MemberChange,
    deadline: Instant,
) -> Outcome {
    let mut client = match peers.client(TrafficClass::Request, leader.id, &leader.raft_address) {
        Ok(client) => client,
        Err(error) => return Outcome::Unknown(error.to_string()),
    };
    let remaining = deadline.saturating_duration_since(Instant::now());
    let mut request = Request::new(pb::ChangeMembersRequest {
        stamp: peers.stamp_for(leader.id),
        deadline_ms: u32::try_from(remaining.as_millis()).unwrap_or(u32::MAX),
        ..to_wire(change)
    });
    request.set_timeout(remaining);
    match with_deadline(deadline, client.change_members(request)).await {
        None => Outcome::Unknown("no response from the leader in time".to_owned()),
        Some(Ok(response)) => response.into_inner().kind.into(),
        Some(Err(status)) => {
            peers.check_eviction(&status);
            // `Unavailable` means that the connection was never established.
            match status.code() {
                Code::Unavailable => Outcome::NotLeader(None),
                _ => Outcome::Unknown(status.to_string()),
            }
        }
    }
}

/// Applies a change through the leader, retrying until one is found.
pub(crate) async fn change_with_retry(
    raft: &Raft<TypeConfig, StateMachine>,
    peers: &Peers,
    tasks: &Tasks,
    status: impl Fn() -> Status,
    change: &MemberChange,
    deadline: Instant,
) -> Result<(), MembershipChangeError> {
    let mut hint = None;
    while Instant::now() < deadline {
        let current = status();
        let target = hint.take().or(current.leader_id).unwrap_or(current.node_id);
        let outcome = match current.members.iter().find(|member| member.id == target) {
            Some(leader) if target != current.node_id => {
                change_remote(peers, leader, change, deadline).await
            }
            _ => change_local(raft, tasks, change.clone(), deadline).await,
        };
        match outcome {
            Outcome::Done => return Ok(()),
            Outcome::Rejected(reason) => return Err(MembershipChangeError::Rejected(reason)),
            Outcome::Unknown(reason) => return Err(MembershipChangeError::Unknown(reason)),
            Outcome::NotLeader(Some(leader)) if leader != target => hint = Some(leader),
            Outcome::NotLeader(_) => retry_delay(deadline).await,
        }
    }
    Err(MembershipChangeError::NoLeader)
}

async fn apply(raft: &Raft<TypeConfig, StateMachine>, change: MemberChange) -> Outcome {
    let one = |node: u64| BTreeSet::from([node]);
    let (change, keeps_removed_voters) = match change {
        MemberChange::Add(member) => {
            let node = PeerNode {
                raft_address: member.raft_address,
                grpc_address: member.grpc_address,
            };
            (
                ChangeMembers::AddNodes(BTreeMap::from([(member.id, node)])),
                true,
            )
        }
        MemberChange::Promote(node) => (ChangeMembers::AddVoterIds(one(node)), true),
        MemberChange::Demote(node) => (ChangeMembers::RemoveVoters(one(node)), true),
        MemberChange::Remove(node) => {
            if raft.voter_ids().any(|id| id == node) {
                (ChangeMembers::RemoveVoters(one(node)), false)
            } else {
                (ChangeMembers::RemoveNodes(one(node)), false)
            }
        }
        MemberChange::Replace { old, new } => {
            let steps = vec![
                ChangeMembers::AddVoterIds(one(new)),
                ChangeMembers::RemoveVoters(one(old)),
            ];
            (ChangeMembers::Batch(steps), false)
        }
        // A change that changes nothing flattens the joint configuration.
        MemberChange::Settle => (ChangeMembers::AddVoterIds(BTreeSet::new()), true),
    };
    match raft.change_membership(change, keeps_removed_voters).await {
        Ok(_) => Outcome::Done,
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
            Outcome::NotLeader(forward.leader_id)
        }
        Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error))) => {
            Outcome::Rejected(error.to_string())
        }
        Err(error) => Outcome::Unknown(error.to_string()),
    }
}
