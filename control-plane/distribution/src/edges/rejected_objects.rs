//! Deduplicates the sets of objects that edges reject, in memory and between nodes. After an
//! upgrade, thousands of edges may each reject a thousand objects.

use std::collections::HashSet;

use bytes::Bytes;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_sync::node::RejectedObject;
use tidegate_view::Hash;

/// Interned sets of rejected object hashes.
#[derive(Debug, Default)]
pub(super) struct RejectedSets(HashSet<Bytes>);

impl RejectedSets {
    /// Returns the interned, sorted hashes of `objects`.
    pub(super) fn intern(&mut self, objects: &[RejectedObject]) -> Bytes {
        let mut hashes: Vec<Hash> = objects.iter().map(|object| object.object_hash).collect();
        hashes.sort_unstable();
        let hashes = Bytes::from(hashes.concat());
        if let Some(known) = self.0.get(&hashes) {
            return known.clone();
        }
        self.0.insert(hashes.clone());
        hashes
    }

    /// Drops the sets that no edge refers to.
    pub(super) fn prune_unused(&mut self) {
        self.0.retain(|hashes| !hashes.is_unique());
    }
}

/// Returns whether an edge reports the object with this hash, as rejected or pending.
pub(super) fn rejects_object(edge: &PeerEdge, hash: &[u8]) -> bool {
    let (hashes, _) = edge.refused.as_chunks::<32>();
    hashes
        .binary_search_by(|known| known.as_slice().cmp(hash))
        .is_ok()
}

/// Omits each edge's set if it equals that of the preceding edge.
pub(super) fn compress(mut edges: Vec<PeerEdge>) -> Vec<PeerEdge> {
    // Interned sets share one address.
    edges.sort_unstable_by_key(|edge| edge.refused.as_ptr());
    let mut previous = Bytes::new();
    for edge in &mut edges {
        edge.refuses_alike = edge.refused == previous;
        if edge.refuses_alike {
            edge.refused = Bytes::new();
        } else {
            previous = edge.refused.clone();
        }
    }
    edges
}

/// Restores what [`compress`] omitted.
pub(super) fn decompress(mut edges: Vec<PeerEdge>) -> Vec<PeerEdge> {
    let mut previous = Bytes::new();
    for edge in &mut edges {
        if edge.refuses_alike {
            edge.refused = previous.clone();
        } else {
            previous = edge.refused.clone();
        }
    }
    edges
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objects(hashes: &[u8]) -> Vec<RejectedObject> {
        let object = |hash: &u8| RejectedObject {
            kind: "api".to_owned(),
            id: hash.to_string(),
            object_hash: [*hash; 32],
            code: "POLICY_UNKNOWN".to_owned(),
            path: String::new(),
            message: String::new(),
            kept_deployment: None,
        };
        hashes.iter().map(object).collect()
    }

    #[test]
    fn equal_sets_are_shared_until_unused() {
        let mut rejection = RejectedSets::default();
        let (one, other) = (
            rejection.intern(&objects(&[3, 1])),
            rejection.intern(&objects(&[1, 3])),
        );
        assert_eq!(one.as_ptr(), other.as_ptr());
        drop(one);
        rejection.prune_unused();
        assert_eq!(rejection.0.len(), 1);
        drop(other);
        rejection.prune_unused();
        assert_eq!(rejection.0.len(), 0);
    }

    #[test]
    fn shared_set_is_sent_once() {
        let mut rejection = RejectedSets::default();
        let sets: [&[u8]; 5] = [&[1, 2], &[], &[1, 2], &[2], &[1, 2]];
        let edges = sets.iter().enumerate().map(|(number, set)| PeerEdge {
            edge_id: number.to_string(),
            refused: rejection.intern(&objects(set)),
            ..PeerEdge::default()
        });
        let folded = compress(edges.collect());
        let sent: usize = folded.iter().map(|edge| edge.refused.len()).sum();
        assert_eq!(sent, 3 * 32);
        for edge in decompress(folded) {
            let set = sets[edge.edge_id.parse::<usize>().unwrap()];
            for hash in [1, 2, 3] {
                let rejects_object = rejects_object(&edge, &[hash; 32]);
                assert_eq!(
                    rejects_object,
                    set.contains(&hash),
                    "{}: {hash}",
                    edge.edge_id
                );
            }
        }
    }
}
