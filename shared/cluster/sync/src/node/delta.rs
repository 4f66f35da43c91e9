//! A delta between two versions of a view, encoded once and shared by all streams that need it.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use tidegate_proto::sync::v1::Changes;
use tidegate_view::{Hash, TreeChange, ViewTree, diff};

use super::PublishedView;
use crate::{
    limits::{CHUNK_BYTES, DELTA_BYTES_MAX},
    object_change::ObjectChange,
};

/// All changes from one root to a published version, as encoded chunks.
#[derive(Debug)]
pub struct Delta {
    /// Root the changes start from.
    pub from_root: Hash,
    /// The version they lead to.
    pub target: Arc<PublishedView>,
    /// Changes in all chunks.
    pub change_count: u64,
    /// Object bytes in all chunks.
    pub byte_count: u64,
    /// Encoded `Changes` messages of about [`CHUNK_BYTES`]. Never empty; the last has `last` set.
    pub chunks: Vec<Bytes>,
}

/// Returns the changes between two trees, or `None` if they exceed the delta size limit.
#[must_use]
pub fn delta_changes(from: &ViewTree, to: &ViewTree) -> Option<Vec<TreeChange>> {
    // The size difference alone may rule it out, without a diff.
    if to.bytes().saturating_sub(from.bytes()) > DELTA_BYTES_MAX {
        return None;
    }
    let changes = diff(from, to);
    let put = changes.iter().map(|change| match change {
        TreeChange::Put(leaf) => leaf.object_len,
        TreeChange::Remove { .. } => 0,
    });
    (put.sum::<u64>() <= DELTA_BYTES_MAX).then_some(changes)
}

impl Delta {
    /// Encodes `changes` in chunks. A larger object gets its own.
    pub fn encode(
        from_root: Hash,
        target: Arc<PublishedView>,
        changes: impl IntoIterator<Item = ObjectChange>,
    ) -> Self {
        let mut delta = Self {
            from_root,
            target,
            change_count: 0,
            byte_count: 0,
            chunks: Vec::new(),
        };
        let mut open = Changes {
            changes: Vec::new(),
            last: false,
        };
        let mut open_bytes = 0;
        for change in changes {
            let change = change.into_wire();
            let size = change.encoded_len();
            if !open.changes.is_empty() && open_bytes + size > CHUNK_BYTES {
                delta.chunks.push(open.encode_to_vec().into());
                open.changes.clear();
                open_bytes = 0;
            }
            delta.change_count += 1;
            delta.byte_count += change
                .object
                .as_ref()
                .map_or(0, |object| object.len() as u64);
            open_bytes += size;
            open.changes.push(change);
        }
        open.last = true;
        delta.chunks.push(open.encode_to_vec().into());
        delta
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oversized_change_is_not_a_delta() {
        let tree = |objects: &[(&str, u64)]| {
            let mut tree = ViewTree::new();
            for (id, len) in objects {
                tree.insert("api", id, [len.to_be_bytes()[7]; 32], *len);
            }
            tree
        };
        let half = DELTA_BYTES_MAX / 2;
        let check = |from: &[(&str, u64)], to: &[(&str, u64)], changes: Option<usize>| {
            let found = delta_changes(&tree(from), &tree(to));
            assert_eq!(found.map(|found| found.len()), changes);
        };
        check(&[], &[("a", half), ("b", half)], Some(2));
        check(&[], &[("a", half), ("b", half + 1)], None);
        check(
            &[("a", half), ("b", half)],
            &[("a", half), ("b", half + 1)],
            Some(1),
        );
        // As many bytes are removed as added.
        let (before, after) = (
            [("a", half), ("b", half + 2)],
            [("c", half), ("d", half + 2)],
        );
        check(&before, &after, None);
    }
}
