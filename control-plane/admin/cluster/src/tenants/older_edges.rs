//! Rejects a switch of Kafka clusters that a connected older edge would not follow, because its tenant would then use both.
//!
//! Such an edge keeps the last deployment that it could read. It does not report its tenant, so it may have any.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_apis::{
    assets::{ClusterVersions, cluster_versions},
    deployments::new_settings,
};
use tidegate_control_admin_core::{AdminError, PendingWrite, WriteRule, entitlement::Entitlement};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{ApiObject, ErrorCode, ObjectKind, edge_requirement, release::numbers};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{AssetKind, Op, StateReader, op::Deploy, query};
use tidegate_telemetry::clock::now_ms;

/// An edge that has been disconnected for longer counts as stopped.
const DISCONNECTED_MS_MAX: u64 = 15 * 60 * 1000;

const KEEPS_CLUSTER: &str = "it would keep the old Kafka cluster while others switch, because it cannot read the API's \
                             new settings: upgrade or stop such edges first, or exclude them with sharding tags";
const NO_WAVES: &str = "it could not return to the old Kafka cluster if the rollout failed: deploy this change with \
                        `tidegate deploy --no-waves`";

/// The write rule. It must follow `KafkaSwitches`, which lists the edges of all nodes.
pub struct SwitchOnOlderEdges(pub Option<Arc<EdgeDirectory>>);

impl WriteRule for SwitchOnOlderEdges {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let ops = &write.prepared.ops;
        let directory = self.0.as_deref().filter(|_| ops.iter().any(can_switch));
        Self::check(write.state, ops, &running_older_edges(directory))
    }
}

impl SwitchOnOlderEdges {
    /// Fails if `ops` make a switch that one of the `older` edges would not follow.
    pub fn check(
        state: &dyn StateReader,
        ops: &[Op],
        older: &[PeerEdge],
    ) -> Result<(), AdminError> {
        if older.is_empty() {
            return Ok(());
        }
        // The write may be the one that repairs an API. `KafkaSwitches` has logged the error.
        let apis = cluster_versions(state, ops.iter(), &[]).unwrap_or_default();
        let mut switching = apis.iter().filter(|api| switches(api));
        switching.try_for_each(|api| check_api(state, ops, api, older))
    }
}

fn check_api(
    state: &dyn StateReader,
    ops: &[Op],
    api: &ClusterVersions,
    older: &[PeerEdge],
) -> Result<(), AdminError> {
    let kind = ObjectKind::Api.as_str();
    let Some(live) = query::live(state, &api.environment, kind, api.api.as_str())? else {
        return Ok(());
    };
    let deploy = ops.iter().find_map(|op| match op {
        Op::Deploy(op) if op.environment == api.environment && op.api_id == api.api => Some(op),
        _ => None,
    });
    let rejects_live = is_marked(&object(state, &live.value.object_hash)?);
    let rejects_next = deploy.map_or(rejects_live, |op| {
        with_new_settings(&op.object).is_some_and(|it| it.started)
    });
    let before = Entitlement::new(&api.environment, live.value);
    let receiving = older.iter().filter(|edge| {
        before.includes(edge)
            && deploy.is_none_or(|op| Entitlement::of_deployment(op).includes(edge))
    });
    let Some(edge) = receiving.map(|it| &it.edge_id).min() else {
        return Ok(());
    };
    let (code, problem) = match deploy {
        Some(op) if op.is_candidate && rejects_live && !rejects_next => {
            (ErrorCode::RolloutNotPossible, NO_WAVES)
        }
        _ if !rejects_next || !keeps_other_cluster(state, ops, api)? => return Ok(()),
        Some(_) => (ErrorCode::ApiNotDeployable, KEEPS_CLUSTER),
        None => (ErrorCode::AssetNotDeployable, KEEPS_CLUSTER),
    };
    let message = format!("the edge {edge} is older than 0.3.0, and {problem}");
    Err(AdminError::precondition(code, message))
}

/// Whether older edges keep a deployment whose cluster is not the one to which a tenant moves.
fn keeps_other_cluster(
    state: &dyn StateReader,
    ops: &[Op],
    api: &ClusterVersions,
) -> Result<bool, AdminError> {
    let mut before = None;
    loop {
        let page = query::deployments(state, &api.environment, api.api.as_str(), before, 1)?;
        let Some(record) = page.items.first() else {
            // They may keep a deployment that the history has dropped.
            return Ok(before != Some(1));
        };
        before = Some(record.number);
        let kept = object(state, &record.object_hash)?;
        if record.withdrawn_reason.is_empty() && !is_marked(&kept) {
            // They can read a stopped API with new settings, but not its start.
            let stays_stopped = with_new_settings(&kept).is_some_and(|it| !it.started);
            return Ok(!stays_stopped && diverges(state, ops, api, kept)?);
        }
    }
}

/// Compares the switch with the `kept` object, which reads the new dictionaries too.
fn diverges(
    state: &dyn StateReader,
    ops: &[Op],
    api: &ClusterVersions,
    kept: Bytes,
) -> Result<bool, AdminError> {
    let assumed = Op::from(Deploy {
        environment: api.environment.clone(),
        api_id: api.api.clone(),
        object: kept,
        ..Deploy::default()
    });
    let all = cluster_versions(state, ops.iter().chain([&assumed]), &[])?;
    let own = all
        .iter()
        .find(|it| it.environment == api.environment && it.api == api.api);
    let (Some([_, Some(kept)]), [_, Some(new)]) = (own.map(|it| &it.after), &api.after) else {
        return Ok(false);
    };
    let mut before = api.before.iter().flatten();
    Ok(before.any(|old| new.moves_from_both(old, kept)))
}

fn object(state: &dyn StateReader, hash: &[u8]) -> Result<Bytes, AdminError> {
    Ok(query::object(state, &query::hash_of(hash)?)?.unwrap_or_default())
}

fn is_marked(object: &[u8]) -> bool {
    serde_json::from_slice::<Value>(object).is_ok_and(|it| edge_requirement::is_marked(&it))
}

/// Returns the object if it has any. Its mark does not tell, because a dry run or a stopped API has none.
fn with_new_settings(object: &[u8]) -> Option<ApiObject<Value>> {
    let object: ApiObject<Value> = serde_json::from_slice(object).ok()?;
    Some(object.without_ignored_tenants()).filter(|it| !new_settings(&it.definition).is_empty())
}

fn can_switch(op: &Op) -> bool {
    match op {
        Op::Deploy(op) => memchr::memmem::find(&op.object, b"bootstrapServers").is_some(),
        Op::DeployAsset(op) => op.kind() == AssetKind::Dictionary,
        _ => false,
    }
}

fn running_older_edges(directory: Option<&EdgeDirectory>) -> Vec<PeerEdge> {
    let older = |it: &PeerEdge| is_older_and_running(it).then(|| it.clone());
    directory
        .map(|it| it.filter_map_known(older))
        .unwrap_or_default()
}

fn is_older_and_running(edge: &PeerEdge) -> bool {
    edge.connected && may_serve_as_older(edge)
}

/// Whether an edge before 0.3.0 may have clients. It keeps serving while it is disconnected.
pub(super) fn may_serve_as_older(edge: &PeerEdge) -> bool {
    let is_recent = || now_ms().saturating_sub(edge.last_seen_ms) < DISCONNECTED_MS_MAX;
    (edge.connected || (!edge.rejected && is_recent()))
        && !edge.stopping
        && numbers(&edge.version) < numbers("0.3.0")
}

fn switches(api: &ClusterVersions) -> bool {
    let [_, new] = &api.after;
    let mut before = api.before.iter().flatten();
    new.as_ref()
        .is_some_and(|new| before.any(|old| new.switch_from(old).is_some()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_edge_may_serve_for_a_while_after_it_disconnects() {
        for (last_seen_ms, expected) in [(now_ms(), true), (1, false)] {
            let edge = PeerEdge {
                version: "0.2.0".to_owned(),
                last_seen_ms,
                ..PeerEdge::default()
            };
            assert_eq!(may_serve_as_older(&edge), expected);
        }
    }

    #[test]
    fn only_a_running_older_edge_holds_up_a_switch() {
        for (version, connected, stopping, expected) in [
            ("0.2.0", true, false, true),
            ("0.2.0", true, true, false),
            ("0.2.0", false, false, false),
            ("0.3.0", true, false, false),
        ] {
            let edge = PeerEdge {
                version: version.to_owned(),
                connected,
                stopping,
                ..PeerEdge::default()
            };
            assert_eq!(is_older_and_running(&edge), expected, "{edge:?}");
        }
    }
}
