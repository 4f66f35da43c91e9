//! The live objects of a certificate, which exist no longer than its document.

use bytes::Bytes;

use super::live;
use crate::{
    DocumentRecord, EnvironmentId, LiveRecord, ReadError, TagSet, rejection::OpError,
    txn_overlay::TxnOverlay,
};

/// The kind of the document, and of the object with the key.
pub(super) const CERTIFICATE: &str = "certificate";
const CHALLENGES: &str = "acme-challenges";

/// Replaces what edges get of a certificate. It does nothing if the certificate does not exist.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct PublishCertificate {
    /// Environment of the certificate.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// ID of its document.
    #[prost(string, tag = "2")]
    pub id: String,
    /// The object with its chain and key; empty for none.
    #[prost(bytes = "bytes", tag = "3")]
    pub object: Bytes,
    /// The sharding tags that select the views with `object`.
    #[prost(string, repeated, tag = "4")]
    pub tags: Vec<String>,
    /// The object with its open challenges, which is in every view; empty for none.
    #[prost(bytes = "bytes", tag = "5")]
    pub challenges: Bytes,
    /// Those of `tags` that an edge must all include.
    #[prost(string, repeated, tag = "6")]
    pub required_tags: Vec<String>,
}

pub(super) fn publish(
    overlay: &mut TxnOverlay<'_>,
    op: &PublishCertificate,
) -> Result<(), OpError> {
    let (environment, id) = (&op.environment, &op.id);
    if overlay
        .record::<DocumentRecord>(environment, &format!("{CERTIFICATE}/{id}"))?
        .is_none()
    {
        return Ok(());
    }
    for (kind, object) in [(CERTIFICATE, &op.object), (CHALLENGES, &op.challenges)] {
        if object.is_empty() {
            live::clear(overlay, environment, kind, id)?;
            continue;
        }
        let hash = overlay.retain_bytes(object)?;
        let record = LiveRecord {
            object_hash: Bytes::copy_from_slice(&hash),
            object_len: live::length(object),
            tags: op.tags.clone(),
            // Views select it like an API with one plan that has no tags.
            plan_tags: vec![TagSet {
                tags: Vec::new(),
                required: op.required_tags.clone(),
            }],
            is_everywhere: kind == CHALLENGES,
            ..LiveRecord::default()
        };
        live::set(overlay, environment, kind, id, &record)?;
        overlay.release(&hash)?;
    }
    Ok(())
}

/// Removes a deleted certificate from all views.
pub(super) fn withdraw(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    id: &str,
) -> Result<(), ReadError> {
    live::clear(overlay, environment, CERTIFICATE, id)?;
    live::clear(overlay, environment, CHALLENGES, id)
}
