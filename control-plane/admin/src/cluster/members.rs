//! Changing who is a member. What consensus decides by itself is whether a change is safe; here are the steps around it:
//! who a new node is, leadership that has to move first, ids that are never used again.

use std::time::Duration;

use tidegate_consensus::{Member as Peer, MemberChange, MembersError};
use tidegate_control_peers::{Described, Scope};
use tidegate_proto::{
    admin::v1::{Member, MembersResponse},
    raft::v1::NodeDescription,
};
use tidegate_state::{NodeRecord, StateReader, Txn, level, op::PutNode, query};
use tidegate_telemetry::clock::now_ms;

use super::service::ClusterService;
use crate::{Call, Decision, Fault, Intent};

/// Pause between two looks at a node that is being filled.
const LOOK_EVERY: Duration = Duration::from_millis(100);

impl ClusterService {
    /// Adds the node that listens at `address` as a learner, and waits until it has the state.
    pub(super) async fn add(&self, call: &Call, address: &str) -> Result<Member, Fault> {
        let Some((host, _port)) = address
            .rsplit_once(':')
            .filter(|(host, _)| !host.is_empty())
        else {
            return Err(Fault::field("raft_address", "expected HOST:PORT"));
        };
        let members = self.store.consensus().status().members;
        may_meet(&members, address)?;
        let Described { node, .. } = self.peers.describe(address).await.map_err(|error| {
            let message = format!(
                "no node of this cluster answers at {address}: start it with --join ({})",
                error.message()
            );
            Fault::Unreachable {
                key: "NODE_UNREACHABLE",
                message,
            }
        })?;
        let added = Peer {
            id: node.node_id,
            raft_address: address.to_owned(),
            grpc_address: format!("{host}:{}", node.grpc_port),
        };
        if !members.iter().any(|member| member.id == added.id) {
            self.record_newcomer(call, node).await?;
            let change = MemberChange::Add(added.clone());
            self.change(call, &change).await?;
        }
        self.await_filled(call, address).await?;
        let members = self.status(call).await?.members;
        let member = members.into_iter().find(|member| member.id == added.id);
        member.ok_or_else(|| Fault::not_found("node", &added.id.to_string()))
    }

    /// Writes who a new node is, if it may come.
    async fn record_newcomer(&self, call: &Call, node: NodeDescription) -> Result<(), Fault> {
        let record = NodeRecord {
            id: node.node_id,
            incarnation: node.incarnation.clone(),
            region: node.region.clone(),
            is_removed: false,
        };
        let decide = move |state: &dyn StateReader| {
            may_come(state, &node)?;
            let mut decision = Decision::default();
            let record = record.clone();
            decision.ops.push(PutNode { record }.into());
            Ok(decision)
        };
        let intent = Intent::new(call, "AddMember", "", &[])?;
        self.store.write(call, &intent, decide).await?;
        Ok(())
    }

    /// Returns when the node at `address` has applied what the cluster had when this was called.
    async fn await_filled(&self, call: &Call, address: &str) -> Result<(), Fault> {
        let wanted = self.store.consensus().status().committed;
        loop {
            let described = self.peers.describe(address).await;
            if described.is_ok_and(|described| described.node.applied >= wanted) {
                return Ok(());
            }
            if call.deadline.left() <= LOOK_EVERY {
                return Err(Fault::refused(
                    "STILL_FILLING",
                    "the node is a learner now and is still being filled; see tidegate cluster status",
                ));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    pub(super) async fn promote(&self, call: &Call, node: u64) -> Result<MembersResponse, Fault> {
        self.change(call, &MemberChange::Promote(node)).await
    }

    pub(super) async fn demote(&self, call: &Call, node: u64) -> Result<MembersResponse, Fault> {
        self.release_leadership(call, node).await?;
        self.change(call, &MemberChange::Demote(node)).await
    }

    pub(super) async fn replace(
        &self,
        call: &Call,
        old: u64,
        new: u64,
    ) -> Result<MembersResponse, Fault> {
        let leaving = self.member(old);
        self.release_leadership(call, old).await?;
        let replaced = self
            .change(call, &MemberChange::Replace { old, new })
            .await?;
        self.bury(call, old, leaving).await?;
        Ok(replaced)
    }

    pub(super) async fn remove(&self, call: &Call, node: u64) -> Result<MembersResponse, Fault> {
        let leaving = self.member(node);
        let is_half_removed = leaving.is_none() && {
            let work = move |state: &dyn StateReader| Ok(query::node(state, node)?);
            let record = self.store.read(call, work).await?;
            record.is_some_and(|record| !record.value.is_removed)
        };
        let removed = if is_half_removed {
            self.voters()
        } else {
            self.release_leadership(call, node).await?;
            self.change(call, &MemberChange::Remove(node)).await?
        };
        self.bury(call, node, leaving).await?;
        Ok(removed)
    }

    pub(super) async fn repair(&self, call: &Call) -> Result<MembersResponse, Fault> {
        self.change(call, &MemberChange::Settle).await
    }

    async fn change(&self, call: &Call, change: &MemberChange) -> Result<MembersResponse, Fault> {
        let consensus = self.store.consensus();
        consensus
            .change_members(change, call.deadline.left())
            .await?;
        Ok(self.voters())
    }

    fn voters(&self) -> MembersResponse {
        MembersResponse {
            voters: self.store.consensus().status().voters.into_iter().collect(),
        }
    }

    fn member(&self, node: u64) -> Option<Peer> {
        let members = self.store.consensus().status().members;
        members.into_iter().find(|member| member.id == node)
    }

    /// A leader that stops voting would leave its followers to an election.
    async fn release_leadership(&self, call: &Call, node: u64) -> Result<(), Fault> {
        let status = self.store.consensus().status();
        if status.leader_id == Some(node) && status.voters.len() > 1 {
            self.move_leader(call, None).await?;
        }
        Ok(())
    }

    /// Spends the id of a node that has left, and tells the node to stop.
    async fn bury(&self, call: &Call, id: u64, node: Option<Peer>) -> Result<(), Fault> {
        let consensus = self.store.consensus();
        // An older cluster has no records; its operators keep ids apart themselves.
        if query::feature_level(&consensus.state())? >= level::NODE_RECORDS {
            let record = NodeRecord {
                id,
                is_removed: true,
                ..NodeRecord::default()
            };
            let txn = Txn {
                actor: call.identity.name.clone(),
                time_ms: now_ms(),
                ops: vec![PutNode { record }.into()],
                ..Txn::default()
            };
            // Without reading first: if this is the node that has left, it gets no entries any more.
            consensus.propose(txn, call.deadline.left()).await?;
        }
        if let Some(node) = node
            && let Err(error) = self.store.consensus().tell_removed(&node).await
        {
            tracing::info!(node = id, %error, "a removed node learns it when it comes back");
        }
        Ok(())
    }
}

/// Refuses a node at an address from which it would look for the members in vain: on its own machine, where it would
/// even find itself.
fn may_meet(members: &[Peer], address: &str) -> Result<(), Fault> {
    let scope = Scope::of(address);
    if scope == Scope::Unspecified {
        let expected = "the address by which others reach the node";
        return Err(Fault::field("raft_address", expected));
    }
    let hidden = members
        .iter()
        .find(|member| Scope::of(&member.raft_address) < scope);
    let Some(Peer {
        id, raft_address, ..
    }) = hidden
    else {
        return Ok(());
    };
    let message = format!(
        "node {id} is known as {raft_address}, where other machines do not find it. Replace it by one with an address that \
         they reach; a node alone can be stopped and told its address: tidegate-control recover --force-new-cluster \
         --advertise HOST"
    );
    Err(Fault::refused("MEMBER_OUT_OF_REACH", message))
}

/// Refuses a node that would not fit, with what to change.
fn may_come(state: &dyn StateReader, node: &NodeDescription) -> Result<(), Fault> {
    let refuse = |key, message: String| Err(Fault::refused(key, message));
    let cluster = query::cluster(state)?.map(|cluster| cluster.value);
    let cluster = cluster.unwrap_or_default();
    if node.cluster_id != cluster.cluster_id {
        let message = format!(
            "the node belongs to cluster {:?}, this is {:?}: start it with an empty --data-dir and a join bundle of this one",
            node.cluster_id, cluster.cluster_id
        );
        return refuse("OTHER_CLUSTER", message);
    }
    let known = query::nodes(state)?;
    let before = known.iter().find(|record| record.id == node.node_id);
    if before.is_some_and(|before| before.is_removed || before.incarnation != node.incarnation) {
        let message = format!(
            "id {} was used before, and ids are never used again: start the node with an empty --data-dir and a new join \
             bundle",
            node.node_id
        );
        return refuse("NODE_ID_USED", message);
    }
    if node.initialized && before.is_none() {
        let message = "the node has data of its own: start it with an empty --data-dir".to_owned();
        return refuse("NODE_NOT_EMPTY", message);
    }
    if node.feature_level < cluster.feature_level {
        let message = format!(
            "the node's release has feature level {}, the cluster uses {}: upgrade the node first",
            node.feature_level, cluster.feature_level
        );
        return refuse("NODE_TOO_OLD", message);
    }
    if cluster.feature_level < level::NODE_RECORDS {
        let message =
            "the cluster is at an older feature level: tidegate cluster raise-level first";
        return refuse("FEATURE_LEVEL", message.to_owned());
    }
    Ok(())
}

impl From<MembersError> for Fault {
    fn from(error: MembersError) -> Self {
        match error {
            MembersError::Refused(message) => Self::refused("MEMBERS_UNCHANGED", message),
            MembersError::NoLeader => Self::NoLeader,
            MembersError::Shutdown => Self::Shutdown,
            MembersError::Unknown(_) => Self::refused("MEMBERS_UNKNOWN", error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tidegate_state::{
        MemoryState, Op, Txn, apply,
        op::{PutCluster, SetFeatureLevel},
    };

    use super::*;

    /// Nodes 1 and 2 are known, 2 is gone.
    fn state(feature_level: u32) -> MemoryState {
        let node = |id, is_removed| -> Op {
            let record = NodeRecord {
                id,
                incarnation: Bytes::from(vec![1; 16]),
                is_removed,
                ..NodeRecord::default()
            };
            PutNode { record }.into()
        };
        let cluster = PutCluster {
            cluster_id: "c".to_owned(),
            trust_domain: "c".to_owned(),
            epoch: 1,
        };
        let mut ops = vec![cluster.into()];
        if feature_level > 1 {
            let level = SetFeatureLevel {
                level: feature_level,
            };
            ops.extend([level.into(), node(1, false), node(2, true)]);
        }
        let txn = Txn {
            ops,
            ..Txn::default()
        };
        let mut state = MemoryState::new();
        let applied = apply(&state, 1, &txn).unwrap();
        state.commit(applied.writes);
        state
    }

    #[test]
    fn a_newcomer_is_let_in_only_where_it_finds_the_members() {
        let check = |known: &str, address: &str, fits: bool| {
            let member = Peer {
                id: 1,
                raft_address: known.to_owned(),
                grpc_address: known.to_owned(),
            };
            let judged = may_meet(&[member], address);
            assert_eq!(judged.is_ok(), fits, "{known}, {address}: {judged:?}");
        };
        check("10.0.0.1:7401", "10.0.0.2:7401", true);
        check("10.0.0.1:7401", "127.0.0.1:7501", true);
        check("127.0.0.1:7401", "127.0.0.1:7501", true);
        check("127.0.0.1:7401", "10.0.0.2:7401", false);
        check("0.0.0.0:7401", "10.0.0.2:7401", false);
        check("0.0.0.0:7401", "127.0.0.1:7501", false);
        check("10.0.0.1:7401", "0.0.0.0:7401", false);
    }

    #[test]
    fn a_newcomer_fits_or_is_told_what_to_change() {
        let check = |feature_level, change: fn(&mut NodeDescription), expected: &str| {
            let mut node = NodeDescription {
                node_id: 3,
                cluster_id: "c".to_owned(),
                incarnation: Bytes::from(vec![3; 16]),
                feature_level: level::SUPPORTED,
                ..NodeDescription::default()
            };
            change(&mut node);
            match may_come(&state(feature_level), &node) {
                Ok(()) => assert_eq!(expected, "", "{node:?}"),
                Err(fault) => {
                    let told = fault.to_string();
                    assert!(!expected.is_empty() && told.contains(expected), "{told}");
                }
            }
        };
        let level = level::SUPPORTED;
        check(level, |_| (), "");
        check(level, |node| node.cluster_id.clear(), "this is \"c\"");
        check(level, |node| node.node_id = 2, "never used again");
        check(level, |node| node.node_id = 1, "never used again");
        check(level, |node| node.initialized = true, "empty --data-dir");
        check(level, |node| node.feature_level = 1, "upgrade the node");
        check(1, |_| (), "raise-level");
    }
}
