//! Publishes the version that edges keep serving after they rejected a deployment, so that a new edge can serve it too.
//!
//! Only a version that an edge reports as running becomes a fallback. An edge that alone rejects what all others serve must
//! not go back to a version that may be months old.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tidegate_consensus::{Consensus, ProposeError};
use tidegate_model::{
    ApiObject, ObjectKind, data_migration, edge_requirement,
    lenient::Lenient as _,
    outline::{DeployedObject, Outline},
};
use tidegate_state::{
    DeploymentRecord, EnvironmentId, Precondition, ReadError, ResourceKind, StateReader, Txn,
    op::PutFallback, query,
};
use tidegate_sync::node::RejectedObject;
use tidegate_telemetry::clock::now_ms;

const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a fallback was not published.
#[derive(Debug, thiserror::Error)]
pub(super) enum FallbackError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error("a published object is missing")]
    MissingObject,
    #[error("a published object is not valid JSON")]
    Json(#[from] serde_json::Error),
}

/// Publishes the fallback for an object that an edge rejects, if one is due. `owner` is the key of its deployment history.
///
/// Returns false if that is not possible yet, and the edge's next report should be tried.
pub(super) async fn publish(
    consensus: &Consensus,
    environment: &EnvironmentId,
    owner: &str,
    rejected: &RejectedObject,
) -> Result<bool, FallbackError> {
    let state = consensus.state();
    let Some(txn) = prepare(&state.snapshot(), environment, owner, rejected)? else {
        return Ok(true);
    };
    let txn = Txn {
        actor: "sync".to_owned(),
        time_ms: now_ms(),
        ..txn
    };
    let reply = consensus.propose(txn, PROPOSE_TIMEOUT).await?;
    Ok(!matches!(reply, tidegate_state::Reply::Conflict { .. }))
}

fn prepare(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    owner: &str,
    rejected: &RejectedObject,
) -> Result<Option<Txn>, FallbackError> {
    let RejectedObject { kind, id, .. } = rejected;
    let fallback_kind = kind.parse().ok().and_then(ObjectKind::fallback);
    let (Some(fallback_kind), Some(kept)) = (fallback_kind, rejected.kept_deployment) else {
        return Ok(None);
    };
    let live = query::live(state, environment, kind, id)?;
    let Some(live) = live.filter(|live| *live.value.object_hash == rejected.object_hash) else {
        return Ok(None);
    };
    // Edges may keep different versions: the newest one wins.
    let current = query::live(state, environment, fallback_kind, id)?;
    let current_number = match &current {
        Some(current) => deployment_number(state, &current.value.object_hash)?,
        None => 0,
    };
    if kept <= current_number || kept >= deployment_number(state, &live.value.object_hash)? {
        return Ok(None);
    }
    let Some(deployment) = query::deployment(state, environment, owner, kept)? else {
        return Ok(None);
    };
    let content = if kind == ObjectKind::Api.as_str() {
        if deployment.tags != live.value.tags {
            // With other tags, the old definition would reach edges that it was not meant for.
            return Ok(None);
        } else {
            PutFallback {
                object: of_api(state, environment, &deployment)?,
                tags: live.value.tags.clone(),
                plan_tags: live.value.plan_tags.clone(),
                ..PutFallback::default()
            }
        }
    } else {
        PutFallback {
            object: object_bytes(state, &deployment.object_hash)?,
            ..PutFallback::default()
        }
    };
    let current_revision = current.map_or(0, |current| current.revision);
    let revisions = [(&**kind, live.revision), (fallback_kind, current_revision)];
    let preconditions = revisions.map(|(kind, revision)| Precondition {
        kind: ResourceKind::Live,
        environment: environment.to_owned(),
        id: format!("{kind}/{id}"),
        revision,
    });
    let op = PutFallback {
        environment: environment.to_owned(),
        kind: kind.clone(),
        id: id.clone(),
        ..content
    };
    Ok(Some(Txn {
        preconditions: preconditions.into(),
        ops: vec![op.into()],
        ..Txn::default()
    }))
}

/// Returns an old deployment of an API, without the plans that the rejected one does not have.
fn of_api(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    deployment: &DeploymentRecord,
) -> Result<Bytes, FallbackError> {
    let live = query::live(
        state,
        environment,
        ObjectKind::Api.as_str(),
        &deployment.api_id,
    )?;
    let live = live.map(|live| parse_object::<Value>(state, &live.value.object_hash));
    let live = live.transpose()?;
    let live_definition = DeployedObject::of_field(live.as_ref()).definition;
    let live_plans = Outline::of(live_definition).plans.iter();
    let live_ids: Vec<_> = live_plans.map(|plan| plan.get("id")).collect();
    let stored = object_bytes(state, &deployment.object_hash)?;
    let mut object: ApiObject<Value> =
        serde_json::from_slice(&data_migration::current_form(&stored))?;
    // Edges use a fallback only while the live version is started.
    object.started = true;
    if let Some(Value::Array(plans)) = object.definition.get_mut("plans") {
        plans.retain(|plan| live_ids.contains(&plan.get("id")));
    }
    let mut object = serde_json::to_value(&object)?;
    edge_requirement::mark(&mut object, edge_requirement::level(&stored));
    Ok(serde_json::to_vec(&object)?.into())
}

fn object_bytes(state: &dyn StateReader, hash: &[u8]) -> Result<Bytes, FallbackError> {
    query::object(state, &query::hash_of(hash)?)?.ok_or(FallbackError::MissingObject)
}

fn parse_object<T: DeserializeOwned>(
    state: &dyn StateReader,
    hash: &[u8],
) -> Result<T, FallbackError> {
    Ok(serde_json::from_slice(&object_bytes(state, hash)?)?)
}

fn deployment_number(state: &dyn StateReader, hash: &[u8]) -> Result<u64, FallbackError> {
    #[derive(Deserialize)]
    struct Deployed {
        #[serde(deserialize_with = "data_migration::deployment_number")]
        deployment_number: u64,
    }
    Ok(parse_object::<Deployed>(state, hash)?.deployment_number)
}
