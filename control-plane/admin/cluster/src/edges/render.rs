//! Converts edges to API messages, combining stream state with replicated state.

use tidegate_control_admin_core::{
    AdminError,
    entitlement::{is_revoked, written_tags},
    lookup,
};
use tidegate_control_distribution::edges::{is_duplicate, listed_rejections};
use tidegate_model::AssetKind;
use tidegate_proto::{
    admin::v1::{Edge, EdgeState, ObjectRefusal},
    raft::v1::{PeerEdge, PeerNack},
};
use tidegate_state::{EnvironmentId, ReadError, StateReader, query};
use tidegate_sync::waves::replaced_kind;
use tidegate_telemetry::clock::now_ms;

/// Returns the state that matters most to an operator.
pub(crate) fn state_of(state: &dyn StateReader, edge: &PeerEdge) -> Result<EdgeState, ReadError> {
    Ok(if is_revoked(state, &edge.edge_id)? {
        EdgeState::Revoked
    } else if edge.rejected {
        EdgeState::Rejected
    } else if is_duplicate(edge, now_ms()) {
        EdgeState::Duplicate
    } else if edge.connected && edge.stopping {
        EdgeState::Draining
    } else if edge.connected {
        EdgeState::Connected
    } else {
        EdgeState::Disconnected
    })
}

pub(super) fn edge(
    state: &dyn StateReader,
    node_id: u64,
    edge: PeerEdge,
) -> Result<Edge, AdminError> {
    let edge_state = state_of(state, &edge)?;
    let tags = written_tags(&edge);
    let mut published = edge.published_revision;
    if !edge.connected {
        // An entry is only kept up to date while the edge's stream is open.
        let manifest = query::manifest(state, &edge.view_id)?;
        published = manifest.map_or(published, |manifest| manifest.value.revision);
    }
    let rejections = listed_rejections(&edge).cloned();
    let rejections =
        rejections.map(|nack| rejection(state, &EnvironmentId::unchecked(&edge.environment), nack));
    let rejections = rejections.collect::<Result<Vec<_>, _>>()?;
    let last_rejection = match rejections.first().filter(|first| !first.name.is_empty()) {
        Some(ObjectRefusal { kind, id, name, .. }) => {
            let (by_id, by_name) = (format!("{kind} {id}:"), format!("{kind} {name:?}:"));
            edge.last_refusal.replacen(&by_id, &by_name, 1)
        }
        None => edge.last_refusal,
    };
    Ok(Edge {
        refusals: rejections,
        id: edge.edge_id,
        region: edge.region,
        tags,
        version: edge.version,
        connected: edge.connected,
        state: edge_state.into(),
        revision: edge.active_revision,
        lag: published.saturating_sub(edge.active_revision),
        last_refusal: last_rejection,
        last_refusal_ms: edge.last_refusal_ms,
        last_seen_ms: edge.last_seen_ms,
        connected_since_ms: edge.connected_since_ms,
        node_id,
        environment: edge.environment,
        addresses: edge.addresses,
        alarms: edge.alarms,
        watched: None,
        secrets: None,
        unanswered: String::new(),
        relay: edge.relay,
        trusts_all_clients: edge.trusts_all_clients,
    })
}

fn rejection(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    nack: PeerNack,
) -> Result<ObjectRefusal, AdminError> {
    let kind = replaced_kind(&nack.kind).map_or(&*nack.kind, |kind| kind.as_str());
    let name = match (kind, kind.parse::<AssetKind>()) {
        ("api" | "properties", _) => {
            lookup::api(state, environment, &nack.id).map(|api| api.value.name)
        }
        (_, Ok(kind)) => {
            lookup::asset(state, environment, kind, &nack.id).map(|asset| asset.value.name)
        }
        (_, Err(_no_asset)) => Ok(String::new()),
    };
    let name = match name {
        Err(AdminError::NotFound { .. }) => String::new(),
        name => name?,
    };
    Ok(ObjectRefusal {
        kind: nack.kind,
        id: nack.id,
        name,
        code: nack.code,
        path: nack.path,
        message: nack.message,
    })
}
