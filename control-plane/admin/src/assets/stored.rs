//! Reading the stored drafts and the published objects of assets.

use serde_json::Value;
use tidegate_model::{Asset as AssetDefinition, AssetKind};
use tidegate_state::{AssetRecord, StateReader, query};

use crate::Fault;

/// The draft document of an asset.
pub(super) fn document_of(record: &AssetRecord) -> Result<Value, Fault> {
    serde_json::from_slice(&record.document)
        .map_err(|error| Fault::Internal(format!("draft of {}: {error}", record.id)))
}

/// The definition that edges have of a group or of the organisation.
pub(super) fn deployed_definition(
    state: &dyn StateReader,
    environment: &str,
    kind: AssetKind,
    id: &str,
) -> Result<Option<Value>, Fault> {
    Ok(live_object(state, environment, kind, id)?
        .and_then(|mut object| object.get_mut("definition").map(Value::take)))
}

/// What edges have of an asset.
pub(super) fn live_object(
    state: &dyn StateReader,
    environment: &str,
    kind: AssetKind,
    id: &str,
) -> Result<Option<Value>, Fault> {
    match query::live(state, environment, kind.as_str(), id)? {
        Some(live) => object(state, &live.value.object_hash).map(Some),
        None => Ok(None),
    }
}

/// A published object.
pub(super) fn object(state: &dyn StateReader, hash: &[u8]) -> Result<Value, Fault> {
    let bytes = query::object(state, &query::hash_of(hash)?)?
        .ok_or_else(|| Fault::Internal("a published object is missing".to_owned()))?;
    serde_json::from_slice(&bytes)
        .map_err(|error| Fault::Internal(format!("a published object does not parse: {error}")))
}

/// Reads a definition that was checked when it was stored.
pub(super) fn parse_definition(
    kind: AssetKind,
    definition: &Value,
) -> Result<AssetDefinition, Fault> {
    AssetDefinition::from_canonical(kind, definition)
        .map_err(|found| Fault::Internal(format!("a stored {kind} has {} faults", found.len())))
}
