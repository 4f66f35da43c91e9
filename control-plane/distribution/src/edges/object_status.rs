//! Interprets the objects that an edge reports as not in use. One whose secret is still being read is not rejected.

use tidegate_model::SECRET_PENDING;
use tidegate_proto::raft::v1::{PeerEdge, PeerNack};

use super::rejected_objects::rejects_object;

/// What an edge last reported about one version of an object.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum ObjectStatus<'a> {
    /// The edge uses it, or has not received it.
    Accepted,
    /// The edge is still reading a secret, and will report again.
    Pending,
    /// The edge cannot use it. Only the first rejections of an edge are listed with a reason.
    Rejected(Option<&'a PeerNack>),
}

/// Returns the status of the object with this hash on an edge.
pub fn object_status<'a>(edge: &'a PeerEdge, hash: &[u8]) -> ObjectStatus<'a> {
    if let Some(listed) = listed_rejections(edge).find(|nack| nack.object_hash == hash) {
        ObjectStatus::Rejected(Some(listed))
    } else if !rejects_object(edge, hash) {
        ObjectStatus::Accepted
    } else if edge.nacks.iter().any(|nack| nack.code == SECRET_PENDING) {
        // Of an unlisted object only the hash is known. Reads time out, so a rejection is merely seen later.
        ObjectStatus::Pending
    } else {
        ObjectStatus::Rejected(None)
    }
}

/// Returns the first objects that an edge rejects.
pub fn listed_rejections(edge: &PeerEdge) -> impl Iterator<Item = &PeerNack> {
    edge.nacks.iter().filter(|nack| nack.code != SECRET_PENDING)
}
