//! Membership changes. Consensus checks that a change is safe; this module does the surrounding
//! steps: identifying a new node, transferring leadership first, and retiring node IDs.

use std::time::Duration;

use tidegate_consensus::{Member as Peer, MemberChange};
use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite, WriteCall, audit_log::action_op,
};
use tidegate_control_peers::{AddressScope, PeerStatus};
use tidegate_model::{ErrorCode, Kind, audit_event::AuditEvent, kind::Verb};
use tidegate_proto::{
    admin::v1::{Member, MembersResponse},
    raft::v1::NodeDescription,
};
use tidegate_state::{NodeRecord, Op, StateReader, Txn, audit::AuditEntry, op::PutNode, query};
use tidegate_telemetry::clock::now_ms;

use super::service::ClusterService;

/// Poll interval while a new node catches up.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often a promotion is tried again, at that interval.
const PROMOTION_RETRIES: u32 = 30;

impl ClusterService {
    /// Adds the node at `address` as a learner and waits until it has caught up.
    pub(super) async fn add(&self, call: &Call, address: &str) -> Result<Member, AdminError> {
        let Some((host, _port)) = address
            .rsplit_once(':')
            .filter(|(host, _)| !host.is_empty())
        else {
            return Err(AdminError::field("raft_address", "expected HOST:PORT"));
        };
        let members = self.store.consensus().status().members;
        check_reachable(&members, address)?;
        let PeerStatus { node, .. } = self.peers.describe(address).await.map_err(|error| {
            let message = format!(
                "no node of this cluster responds at {address}: start it with --join ({})",
                error.message()
            );
            AdminError::Unreachable {
                code: ErrorCode::NodeUnreachable,
                message,
            }
        })?;
        let added = Peer {
            id: node.node_id,
            raft_address: address.to_owned(),
            grpc_address: format!("{host}:{}", node.grpc_port),
        };
        if !members.iter().any(|member| member.id == added.id) {
            self.record_new_node(call, node).await?;
            let change = MemberChange::Add(added.clone());
            self.change(call, &change).await?;
        }
        self.await_caught_up(call, address).await?;
        let members = self.status(call).await?.members;
        let member = members.into_iter().find(|member| member.id == added.id);
        member.ok_or_else(|| AdminError::not_found("node", &added.id.to_string()))
    }

    /// Validates a new node and records its identity.
    async fn record_new_node(&self, call: &Call, node: NodeDescription) -> Result<(), AdminError> {
        let record = NodeRecord {
            id: node.node_id,
            incarnation: node.incarnation.clone(),
            region: node.region.clone(),
            ..NodeRecord::default()
        };
        let prepare = move |state: &dyn StateReader| {
            check_joinable(state, &node)?;
            let mut write = PreparedWrite::default();
            let record = record.clone();
            write.ops.push(PutNode { record }.into());
            Ok(write)
        };
        let call = &WriteCall::once(call.clone());
        self.store.write(call, prepare).await?;
        Ok(())
    }

    /// Waits until the node at `address` has applied everything committed before this call.
    async fn await_caught_up(&self, call: &Call, address: &str) -> Result<(), AdminError> {
        let committed = self.store.consensus().status().committed;
        loop {
            let described = self.peers.describe(address).await;
            if described.is_ok_and(|described| described.node.applied >= committed) {
                return Ok(());
            }
            if call.deadline.remaining() <= POLL_INTERVAL {
                return Err(AdminError::precondition(
                    ErrorCode::LearnerCatchingUp,
                    "the node was added as a learner and is still catching up; see tidegate cluster status",
                ));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Succeeds if the node votes afterwards. A setup job and an operator may promote at the same time, and the leader
    /// rejects a change during another.
    pub(super) async fn promote(
        &self,
        call: &Call,
        node: u64,
    ) -> Result<MembersResponse, AdminError> {
        let change = MemberChange::Promote(node);
        for _ in 0..PROMOTION_RETRIES {
            let outcome = self.change(call, &change).await;
            let has_time = call.deadline.remaining() > POLL_INTERVAL * 2;
            if outcome.is_ok() || !has_time || self.member(node).is_none() {
                return outcome;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            let status = self.store.consensus().status();
            if !status.is_joint && status.voters.contains(&node) {
                return Ok(self.voters());
            }
        }
        self.change(call, &change).await
    }

    pub(super) async fn demote(
        &self,
        call: &Call,
        node: u64,
    ) -> Result<MembersResponse, AdminError> {
        self.release_leadership(call, node).await?;
        self.change(call, &MemberChange::Demote(node)).await
    }

    pub(super) async fn replace(
        &self,
        call: &Call,
        old: u64,
        new: u64,
    ) -> Result<MembersResponse, AdminError> {
        let leaving = self.member(old);
        self.release_leadership(call, old).await?;
        let replaced = self
            .change(call, &MemberChange::Replace { old, new })
            .await?;
        self.retire(call, old, leaving, Some(new)).await?;
        Ok(replaced)
    }

    pub(super) async fn remove(
        &self,
        call: &Call,
        node: u64,
    ) -> Result<MembersResponse, AdminError> {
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
        self.retire(call, node, leaving, None).await?;
        Ok(removed)
    }

    pub(super) async fn repair(&self, call: &Call) -> Result<MembersResponse, AdminError> {
        self.change(call, &MemberChange::Settle).await
    }

    async fn change(
        &self,
        call: &Call,
        change: &MemberChange,
    ) -> Result<MembersResponse, AdminError> {
        let consensus = self.store.consensus();
        consensus
            .change_members(change, call.deadline.remaining())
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

    /// Transfers leadership away from `node`. A leader that simply stopped voting would force an
    /// election.
    async fn release_leadership(&self, call: &Call, node: u64) -> Result<(), AdminError> {
        let status = self.store.consensus().status();
        if status.leader_id == Some(node) && status.voters.len() > 1 {
            self.move_leader(call, None).await?;
        }
        Ok(())
    }

    /// Retires the ID of a removed node, records that in the audit log, and tells the node to stop.
    async fn retire(
        &self,
        call: &Call,
        id: u64,
        node: Option<Peer>,
        successor: Option<u64>,
    ) -> Result<(), AdminError> {
        let consensus = self.store.consensus();
        let address = node.as_ref().map(|node| node.raft_address.clone());
        let record = NodeRecord {
            id,
            is_removed: true,
            removed_address: address.clone().unwrap_or_default(),
            ..NodeRecord::default()
        };
        let (verb, ids) = match successor {
            Some(new) => (Verb::Replaced, format!("{id},{new}")),
            None => (Verb::Removed, id.to_string()),
        };
        let entry = AuditEntry {
            event: AuditEvent::Of(Kind::Node, verb).to_string(),
            kind: Kind::Node.to_string(),
            id: ids,
            name: address.unwrap_or_default(),
            ..AuditEntry::default()
        };
        let (settings, details) = (self.store.audit_settings(), serde_json::json!({}));
        let audit = action_op(&consensus.state(), call, settings, entry, details)?;
        let txn = Txn {
            actor: call.actor(),
            time_ms: now_ms(),
            ops: std::iter::once(Op::from(PutNode { record }))
                .chain(audit)
                .collect(),
            uses_reserve: true,
            ..Txn::default()
        };
        // Propose without reading first: if this is the removed node, it no longer receives
        // entries.
        consensus.propose(txn, call.deadline.remaining()).await?;
        if let Some(node) = node
            && let Err(error) = self.store.consensus().notify_removed(&node).await
        {
            tracing::info!(node = id, %error, "cannot notify the removed node; it will find out when it reconnects");
        }
        Ok(())
    }
}

/// Rejects a node that could not reach the members from `address`, for example because their
/// loopback addresses would lead to its own machine.
fn check_reachable(members: &[Peer], address: &str) -> Result<(), AdminError> {
    let scope = AddressScope::of(address);
    if scope == AddressScope::Unspecified {
        let expected = "the address by which others reach the node";
        return Err(AdminError::field("raft_address", expected));
    }
    let unreachable = members
        .iter()
        .find(|member| AddressScope::of(&member.raft_address) < scope);
    let Some(Peer {
        id, raft_address, ..
    }) = unreachable
    else {
        return Ok(());
    };
    let message = format!(
        "node {id} is known as {raft_address}, which other machines cannot reach. Replace it \
         with a node that has a reachable address; a single node can be stopped and given its \
         address: tidegate-control recover --force-new-cluster \
         --advertise HOST"
    );
    Err(AdminError::precondition(
        ErrorCode::MemberOutOfReach,
        message,
    ))
}

/// Rejects an incompatible node, with a remedy.
fn check_joinable(state: &dyn StateReader, node: &NodeDescription) -> Result<(), AdminError> {
    let reject = |code, message: String| Err(AdminError::precondition(code, message));
    let cluster = query::cluster(state)?.map(|cluster| cluster.value);
    let cluster = cluster.unwrap_or_default();
    if node.cluster_id != cluster.cluster_id {
        let message = format!(
            "the node belongs to cluster {:?}, this is {:?}: start it with an empty --data-dir and a join bundle of this one",
            node.cluster_id, cluster.cluster_id
        );
        return reject(ErrorCode::OtherCluster, message);
    }
    let records = query::nodes(state)?;
    let before = records.iter().find(|record| record.id == node.node_id);
    if before.is_some_and(|before| before.is_removed || before.incarnation != node.incarnation) {
        let message = format!(
            "id {} was used before, and ids are never reused: start the node with an empty \
             --data-dir and a new join bundle",
            node.node_id
        );
        return reject(ErrorCode::NodeIdUsed, message);
    }
    if node.initialized && before.is_none() {
        let message = "the node already has data: start it with an empty --data-dir".to_owned();
        return reject(ErrorCode::NodeNotEmpty, message);
    }
    if node.feature_level < cluster.feature_level {
        let message = format!(
            "the node's release has feature level {}, the cluster uses {}: upgrade the node first",
            node.feature_level, cluster.feature_level
        );
        return reject(ErrorCode::NodeTooOld, message);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tidegate_state::{
        MemoryState, Op, Txn, apply,
        op::{PutCluster, SetFeatureLevel},
    };

    use super::*;

    /// Nodes 1 and 2 are recorded, and 2 is removed.
    fn state() -> MemoryState {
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
        let ops = vec![
            cluster.into(),
            SetFeatureLevel::SUPPORTED.into(),
            node(1, false),
            node(2, true),
        ];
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
    fn new_node_must_reach_members() {
        let check = |records: &str, address: &str, fits: bool| {
            let member = Peer {
                id: 1,
                raft_address: records.to_owned(),
                grpc_address: records.to_owned(),
            };
            let judged = check_reachable(&[member], address);
            assert_eq!(judged.is_ok(), fits, "{records}, {address}: {judged:?}");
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
    fn rejects_incompatible_node_with_remedy() {
        let check = |change: fn(&mut NodeDescription), expected: &str| {
            let mut node = NodeDescription {
                node_id: 3,
                cluster_id: "c".to_owned(),
                incarnation: Bytes::from(vec![3; 16]),
                feature_level: tidegate_state::level::SUPPORTED,
                ..NodeDescription::default()
            };
            change(&mut node);
            match check_joinable(&state(), &node) {
                Ok(()) => assert_eq!(expected, "", "{node:?}"),
                Err(error) => {
                    let error_text = error.to_string();
                    assert!(
                        !expected.is_empty() && error_text.contains(expected),
                        "{error_text}"
                    );
                }
            }
        };
        check(|_| (), "");
        check(|node| node.cluster_id.clear(), "this is \"c\"");
        check(|node| node.node_id = 2, "never reused");
        check(|node| node.node_id = 1, "never reused");
        check(|node| node.initialized = true, "empty --data-dir");
        check(|node| node.feature_level = 1, "upgrade the node");
    }
}
