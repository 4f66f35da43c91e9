//! What edges refuse: kept once for all that refuse the same, and sent once. After an upgrade thousands of edges may refuse a
//! thousand objects each.

use std::collections::HashSet;

use bytes::Bytes;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_sync::node::RefusedObject;
use tidegate_view::Hash;

/// Hashes of the objects that edges refuse, each set once.
#[derive(Debug, Default)]
pub(super) struct Refused(HashSet<Bytes>);

impl Refused {
    /// The hashes of some objects, in order.
    pub(super) fn share(&mut self, objects: &[RefusedObject]) -> Bytes {
        let mut hashes: Vec<Hash> = objects.iter().map(|object| object.object_hash).collect();
        hashes.sort_unstable();
        let hashes = Bytes::from(hashes.concat());
        if let Some(known) = self.0.get(&hashes) {
            return known.clone();
        }
        self.0.insert(hashes.clone());
        hashes
    }

    /// Drops what no edge refuses any more.
    pub(super) fn forget_unused(&mut self) {
        self.0.retain(|hashes| !hashes.is_unique());
    }
}

/// Says whether an edge refuses the object with this hash.
pub fn refuses(edge: &PeerEdge, hash: &[u8]) -> bool {
    let (hashes, _) = edge.refused.as_chunks::<32>();
    hashes
        .binary_search_by(|known| known.as_slice().cmp(hash))
        .is_ok()
}

/// Leaves out what the edge before refuses as well.
pub(super) fn fold(mut edges: Vec<PeerEdge>) -> Vec<PeerEdge> {
    // Sets that are shared lie at one place.
    edges.sort_unstable_by_key(|edge| edge.refused.as_ptr());
    let mut told = Bytes::new();
    for edge in &mut edges {
        edge.refuses_alike = edge.refused == told;
        if edge.refuses_alike {
            edge.refused = Bytes::new();
        } else {
            told = edge.refused.clone();
        }
    }
    edges
}

/// Puts back what [`fold`] has left out.
pub(super) fn unfold(mut edges: Vec<PeerEdge>) -> Vec<PeerEdge> {
    let mut told = Bytes::new();
    for edge in &mut edges {
        if edge.refuses_alike {
            edge.refused = told.clone();
        } else {
            told = edge.refused.clone();
        }
    }
    edges
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objects(hashes: &[u8]) -> Vec<RefusedObject> {
        let object = |hash: &u8| RefusedObject {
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
    fn edges_that_refuse_the_same_share_it_until_none_does() {
        let mut refused = Refused::default();
        let (one, other) = (
            refused.share(&objects(&[3, 1])),
            refused.share(&objects(&[1, 3])),
        );
        assert_eq!(one.as_ptr(), other.as_ptr());
        drop(one);
        refused.forget_unused();
        assert_eq!(refused.0.len(), 1);
        drop(other);
        refused.forget_unused();
        assert_eq!(refused.0.len(), 0);
    }

    #[test]
    fn what_many_edges_refuse_is_sent_once() {
        let mut refused = Refused::default();
        let sets: [&[u8]; 5] = [&[1, 2], &[], &[1, 2], &[2], &[1, 2]];
        let edges = sets.iter().enumerate().map(|(number, set)| PeerEdge {
            edge_id: number.to_string(),
            refused: refused.share(&objects(set)),
            ..PeerEdge::default()
        });
        let folded = fold(edges.collect());
        let sent: usize = folded.iter().map(|edge| edge.refused.len()).sum();
        assert_eq!(sent, 3 * 32);
        for edge in unfold(folded) {
            let set = sets[edge.edge_id.parse::<usize>().unwrap()];
            for hash in [1, 2, 3] {
                let refuses = refuses(&edge, &[hash; 32]);
                assert_eq!(refuses, set.contains(&hash), "{}: {hash}", edge.edge_id);
            }
        }
    }
}
