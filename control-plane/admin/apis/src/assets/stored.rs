//! Reading the stored drafts and the published objects of assets.

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{
    Asset as AssetDefinition, AssetKind, asset::SharedPolicyGroup, lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_state::{AssetRecord, EnvironmentId, RolloutSubject, StateReader, query};

/// Parses the draft document of an asset.
pub(super) fn document_of(record: &AssetRecord) -> Result<Value, AdminError> {
    serde_json::from_slice(&record.document)
        .map_err(|error| AdminError::Internal(format!("draft of {}: {error}", record.id)))
}

/// Returns the deployed definition of a group or of the organisation.
pub(super) fn deployed_asset(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<Option<AssetDefinition>, AdminError> {
    live_object(state, environment, kind, id)?
        .map(|object| parse_definition(kind, DeployedObject::of(&object).definition))
        .transpose()
}

pub(super) fn deployed_group(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
) -> Result<Option<SharedPolicyGroup>, AdminError> {
    Ok(
        match deployed_asset(state, environment, AssetKind::SharedPolicyGroup, id)? {
            Some(AssetDefinition::SharedPolicyGroup(group)) => Some(group),
            _ => None,
        },
    )
}

/// Returns the deployed object of an asset.
pub(crate) fn live_object(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<Option<Value>, AdminError> {
    match query::live(state, environment, kind.as_str(), id)? {
        Some(live) => object(state, &live.value.object_hash).map(Some),
        None => Ok(None),
    }
}

/// Returns the deployed object of an asset or an API. During a rollout, the new version counts.
pub(crate) fn newest_object(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: &RolloutSubject,
) -> Result<Option<Value>, AdminError> {
    let live = |kind: &str| query::live(state, environment, kind, &subject.id);
    let newest = live(&subject.candidate_kind())?.or(live(subject.kind())?);
    newest
        .map(|live| object(state, &live.value.object_hash))
        .transpose()
}

/// Returns the hashes of the objects that edges run of an asset or an API: two during a rollout.
pub(super) fn running_hashes(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: &RolloutSubject,
) -> Result<Vec<Bytes>, AdminError> {
    let live = |kind: &str| query::live(state, environment, kind, &subject.id);
    let both = [live(subject.kind())?, live(&subject.candidate_kind())?];
    Ok(both
        .into_iter()
        .flatten()
        .map(|live| live.value.object_hash)
        .collect())
}

/// Reads a published object by hash.
pub(super) fn object(state: &dyn StateReader, hash: &[u8]) -> Result<Value, AdminError> {
    serde_json::from_slice(&lookup::encoded_object(state, hash)?).map_err(|error| {
        AdminError::Internal(format!("a published object does not parse: {error}"))
    })
}

/// Parses a definition that was validated when it was stored.
pub fn parse_definition(
    kind: AssetKind,
    definition: &Value,
) -> Result<AssetDefinition, AdminError> {
    AssetDefinition::from_canonical(kind, definition).map_err(|found| {
        AdminError::Internal(format!("a stored {kind} has {} errors", found.len()))
    })
}

/// Parses a document or an object of an operation.
pub fn parse(document: &[u8]) -> Result<Value, AdminError> {
    serde_json::from_slice(document).map_err(|error| {
        AdminError::Internal(format!("a prepared document does not parse: {error}"))
    })
}
