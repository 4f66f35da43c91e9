//! Fallbacks: older versions of deployed objects, for edges that reject the live version and have no other.

use bytes::Bytes;

use crate::{
    EnvironmentId, LiveRecord, ReadError, TagSet, code,
    op::live,
    rejection::{OpError, reject},
    txn_overlay::TxnOverlay,
};

/// Adds an older version of a live object to views, under the kind `<kind>-fallback`. It is removed with the object, and by
/// the object's next deployment.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct PutFallback {
    /// Environment of the object.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Kind of the live object.
    #[prost(string, tag = "2")]
    pub kind: String,
    /// ID of the live object.
    #[prost(string, tag = "3")]
    pub id: String,
    /// The older version as edges receive it.
    #[prost(bytes = "bytes", tag = "4")]
    pub object: Bytes,
    /// Sharding tags of that version of an API.
    #[prost(string, repeated, tag = "5")]
    pub tags: Vec<String>,
    /// Sharding tags of each of its plans.
    #[prost(message, repeated, tag = "6")]
    pub plan_tags: Vec<TagSet>,
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutFallback) -> Result<(), OpError> {
    let name = format!("{}/{}", op.kind, op.id);
    let Some(current) = overlay.record::<LiveRecord>(&op.environment, &name)? else {
        let message = format!("the {} \"{}\" is not deployed", op.kind, op.id);
        return Err(reject(code::NOT_FOUND, "id", message));
    };
    let hash = overlay.retain_bytes(&op.object)?;
    let record = LiveRecord {
        object_hash: Bytes::copy_from_slice(&hash),
        object_len: live::length(&op.object),
        tags: op.tags.clone(),
        plan_tags: op.plan_tags.clone(),
        ..current.value
    };
    let kind = fallback_kind(&op.kind);
    live::set(overlay, &op.environment, &kind, &op.id, &record)?;
    // The live record holds its own reference.
    overlay.release(&hash)?;
    Ok(())
}

/// Removes the fallback of an object, if it has one.
pub(super) fn clear(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<(), ReadError> {
    live::clear(overlay, environment, &fallback_kind(kind), id)
}

fn fallback_kind(kind: &str) -> String {
    format!("{kind}-fallback")
}
