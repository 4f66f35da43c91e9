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
    rules::{MemberChange, Refused, check},
    wire::to_wire,
};
use crate::{
    error::MembersError,
    options::Member,
    peers::{Lane, Peers},
    propose::{before, pause},
    state_machine::StateMachine,
    status::Status,
    types::{PeerNode, TypeConfig},
};

/// A node that acknowledged nothing for this long counts as dead.
pub(crate) const ALIVE: Duration = Duration::from_secs(5);
/// By then a new leader has heard from every node that is alive.
const HEARD: Duration = Duration::from_secs(1);

/// How one attempt on one node ended.
#[derive(Debug)]
pub(crate) enum Outcome {
    Done,
    /// This node does not lead; the one it believes does.
    NotLeader(Option<u64>),
    /// Nothing was changed.
    Refused(String),
    /// It may have happened, or half of it.
    Unknown(String),
}

/// The nodes the leader has heard from in this time, itself included.
pub(crate) fn alive(metrics: &RaftMetrics<TypeConfig>, within: Duration) -> BTreeSet<u64> {
    let heard = metrics.heartbeat.iter().flatten();
    let alive = heard.filter(|(_, at)| at.is_some_and(|at| at.elapsed() < within));
    alive.map(|(id, _)| *id).chain([metrics.id]).collect()
}

/// Makes a change on this node, if it leads and the change is safe.
pub(crate) async fn on_leader(
    raft: &Raft<TypeConfig, StateMachine>,
    tasks: &Tasks,
    change: MemberChange,
    deadline: Instant,
) -> Outcome {
    // A leader that was just elected has heard of nobody yet.
    let heard = deadline.min(Instant::now() + HEARD);
    loop {
        let (status, alive) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (Status::of(&metrics, 0), alive(&metrics, ALIVE))
        };
        if !status.is_leader {
            return Outcome::NotLeader(status.leader_id);
        }
        match check(&change, &status, &alive) {
            Ok(()) => break,
            Err(Refused::NoQuorum { .. }) if Instant::now() < heard => pause(heard).await,
            Err(refused) => return Outcome::Refused(refused.to_string()),
        }
    }
    tracing::info!(?change, "members change");
    let raft = raft.clone();
    // A change takes two entries of the log: a caller that gives up must not leave it half done.
    let changing = tasks.spawn(
        "change of members",
        async move { apply(&raft, change).await },
    );
    match before(deadline, changing).await {
        Some(Ok(Some(outcome))) => outcome,
        Some(Ok(None) | Err(_)) => Outcome::Unknown("the node is stopping".to_owned()),
        None => Outcome::Unknown("not confirmed in time".to_owned()),
    }
}

async fn on_other_node(
    peers: &Peers,
    leader: &Member,
    change: &MemberChange,
    deadline: Instant,
) -> Outcome {
    let mut client = match peers.client(Lane::Request, leader.id, &leader.raft_address) {
        Ok(client) => client,
        Err(error) => return Outcome::Unknown(error.to_string()),
    };
    let left = deadline.saturating_duration_since(Instant::now());
    let mut request = Request::new(pb::ChangeMembersRequest {
        stamp: peers.stamp_for(leader.id),
        deadline_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
        ..to_wire(change)
    });
    request.set_timeout(left);
    match before(deadline, client.change_members(request)).await {
        None => Outcome::Unknown("no answer from the leader in time".to_owned()),
        Some(Ok(answer)) => answer.into_inner().kind.into(),
        Some(Err(status)) => {
            peers.heed(&status);
            // The connection was never made, or the leader does not know the call yet.
            match status.code() {
                Code::Unavailable => Outcome::NotLeader(None),
                Code::Unimplemented => {
                    Outcome::Refused("the leader's release is too old for this".to_owned())
                }
                _ => Outcome::Unknown(status.to_string()),
            }
        }
    }
}

/// Makes a change wherever the leader is.
pub(crate) async fn until_done(
    raft: &Raft<TypeConfig, StateMachine>,
    peers: &Peers,
    tasks: &Tasks,
    status: impl Fn() -> Status,
    change: &MemberChange,
    deadline: Instant,
) -> Result<(), MembersError> {
    let mut hint = None;
    while Instant::now() < deadline {
        let known = status();
        let target = hint.take().or(known.leader_id).unwrap_or(known.node_id);
        let outcome = match known.members.iter().find(|member| member.id == target) {
            Some(leader) if target != known.node_id => {
                on_other_node(peers, leader, change, deadline).await
            }
            _ => on_leader(raft, tasks, change.clone(), deadline).await,
        };
        match outcome {
            Outcome::Done => return Ok(()),
            Outcome::Refused(why) => return Err(MembersError::Refused(why)),
            Outcome::Unknown(why) => return Err(MembersError::Unknown(why)),
            Outcome::NotLeader(Some(leader)) if leader != target => hint = Some(leader),
            Outcome::NotLeader(_) => pause(deadline).await,
        }
    }
    Err(MembersError::NoLeader)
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
            Outcome::Refused(error.to_string())
        }
        Err(error) => Outcome::Unknown(error.to_string()),
    }
}
