//! Rollouts as JSON values.

use serde_json::{Value, json};
use tidegate_proto::admin::v1 as pb;

use super::resources::{strip_enum_prefix, text};
use crate::{
    output::{Column, column, merge, wide},
    timestamp,
};

pub(crate) const ROLLOUT_COLUMNS: &[Column] = &[
    column("API", "api"),
    column("KIND", "kind"),
    column("DEPLOYMENT", "deployment"),
    column("STATE", "state"),
    column("WAVE", "wave"),
    column("WAVES", "waves"),
    column("REASON", "reason"),
    wide("SOAK ENDS", "soakEndsAt"),
    wide("UPDATED", "updatedAt"),
    wide("ID", "apiId"),
];

/// A rollout without its edges and traffic.
pub(crate) fn rollout(rollout: &pb::Rollout) -> Value {
    let strategy = rollout.strategy.clone().unwrap_or_default();
    json!({
        "api": rollout.api_name,
        "apiId": rollout.api_id,
        "kind": rollout_kind(rollout),
        "deployment": rollout.deployment,
        "state": rollout_state(rollout),
        "reason": text(&rollout.reason),
        "wave": rollout.wave,
        "waves": strategy.waves,
        "soakSeconds": strategy.soak_seconds,
        "soakEndsAt": timestamp::to_text(rollout.soak_end_ms),
        "approval": strategy.approval(),
        "maxErrorRate": strategy.max_error_rate,
        "maxP99Ratio": strategy.max_p99_ratio,
        "minRequests": strategy.min_requests,
        "allowFailures": strategy.allow_failures(),
        "allowClientErrors": strategy.allow_client_errors(),
        "updatedAt": timestamp::to_text(rollout.updated_ms),
    })
}

/// A rollout with its regions, edges and traffic.
pub(crate) fn described_rollout(found: &pb::Rollout) -> Value {
    let details = json!({
        "newTraffic": traffic(found.new_traffic),
        "oldTraffic": traffic(found.old_traffic),
        "regions": found.regions.iter().map(|one| rollout_region(one, traffic)).collect::<Vec<_>>(),
        "edges": found.edges.iter().map(rollout_edge).collect::<Vec<_>>(),
    });
    merge(rollout(found), details)
}

pub(crate) fn rollout_kind(rollout: &pb::Rollout) -> &'static str {
    match rollout.asset_kind() {
        pb::AssetKind::Unspecified => "api",
        kind => super::asset_kind(kind),
    }
}

pub(crate) fn rollout_state(rollout: &pb::Rollout) -> String {
    let name = strip_enum_prefix(rollout.state().as_str_name(), "ROLLOUT_STATE_");
    name.to_lowercase().replace('_', "-")
}

pub(crate) fn rollout_region(
    region: &pb::RolloutRegion,
    traffic: fn(Option<pb::RolloutTraffic>) -> Value,
) -> Value {
    json!({
        "name": region.name,
        "oldEdges": region.old_edges,
        "pendingEdges": region.pending_edges,
        "newEdges": region.new_edges,
        "rejectingEdges": region.rejecting_edges,
        "disconnectedEdges": region.disconnected_edges,
        "newTraffic": traffic(region.new_traffic),
        "oldTraffic": traffic(region.old_traffic),
    })
}

pub(crate) fn rollout_edge(edge: &pb::RolloutEdge) -> Value {
    json!({
        "id": edge.edge_id,
        "region": edge.region,
        "wave": edge.wave,
        "state": strip_enum_prefix(edge.state().as_str_name(), "STATE_").to_lowercase(),
        "detail": text(&edge.detail),
    })
}

fn traffic(traffic: Option<pb::RolloutTraffic>) -> Value {
    let traffic = traffic.unwrap_or_default();
    json!({ "requests": traffic.requests, "errors": traffic.errors, "p99Ms": traffic.p99_ms })
}
