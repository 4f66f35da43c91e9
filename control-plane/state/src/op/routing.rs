//! The live object of a gateway or a route, which exists no longer than its document or, for a route, its binding.

use bytes::Bytes;

use super::live;
use crate::{
    DocumentRecord, EnvironmentId, LiveRecord, TagSet, code,
    rejection::{OpError, reject},
    txn_overlay::TxnOverlay,
};

/// The kinds of the documents, and of their objects.
pub(super) const ROUTING_KINDS: [&str; 2] = ["gateway", ROUTE];
pub(super) const ROUTE: &str = "route";
/// The kind of the binding of a route. Log entries can publish a route that has only a binding.
pub(super) const ROUTE_BINDING: &str = "route-lock";

/// Replaces what edges get of a gateway or a route. It does nothing if neither the document nor a binding exists.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct PublishRouting {
    /// Environment of the document.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// `gateway` or `route`.
    #[prost(string, tag = "2")]
    pub kind: String,
    /// ID of the document.
    #[prost(string, tag = "3")]
    pub id: String,
    /// The object.
    #[prost(bytes = "bytes", tag = "4")]
    pub object: Bytes,
    /// The sharding tag that a view must name to contain the object.
    #[prost(string, tag = "5")]
    pub tag: String,
}

pub(super) fn publish(overlay: &mut TxnOverlay<'_>, op: &PublishRouting) -> Result<(), OpError> {
    let (environment, kind, id) = (&op.environment, op.kind.as_str(), &op.id);
    if !ROUTING_KINDS.contains(&kind) {
        return Err(reject(code::INVALID, "kind", "expected gateway or route"));
    }
    let mut document = overlay.record::<DocumentRecord>(environment, &format!("{kind}/{id}"))?;
    if document.is_none() && kind == ROUTE {
        document =
            overlay.record::<DocumentRecord>(environment, &format!("{ROUTE_BINDING}/{id}"))?;
    }
    if document.is_none() {
        return Ok(());
    }
    let hash = overlay.retain_bytes(&op.object)?;
    let record = LiveRecord {
        object_hash: Bytes::copy_from_slice(&hash),
        object_len: live::length(&op.object),
        tags: vec![op.tag.clone()],
        plan_tags: vec![TagSet::default()],
        ..LiveRecord::default()
    };
    live::set(overlay, environment, kind, id, &record)?;
    Ok(overlay.release(&hash)?)
}
