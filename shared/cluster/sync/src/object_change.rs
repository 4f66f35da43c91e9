//! One difference between two views.

use bytes::Bytes;
use tidegate_proto::sync::v1::Change;

/// One object put into a view, or removed from it when `object` is absent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectChange {
    /// Object kind, such as `api`.
    pub kind: String,
    /// Object ID.
    pub id: String,
    /// The bytes whose hash is in the tree.
    pub object: Option<Bytes>,
}

impl ObjectChange {
    pub(crate) fn into_wire(self) -> Change {
        Change {
            kind: self.kind,
            id: self.id,
            object: self.object,
        }
    }
}
