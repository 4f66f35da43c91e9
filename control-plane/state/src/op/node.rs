//! Node records: each node's incarnation, and which IDs are used up.
//!
//! Raft knows members only by ID and cannot tell whether a node still has the log that made it a
//! member. The record establishes that, and is retained after the node is removed.

use bytes::Bytes;

use crate::{
    EnvironmentId, NodeRecord, ResourceKind, code, key, query,
    rejection::{OpError, reject},
    txn_overlay::TxnOverlay,
};

/// Length of an incarnation, in bytes.
pub(crate) const INCARNATION_BYTES: usize = 16;
/// Longest region label, in bytes.
const REGION_BYTES_MAX: usize = 64;

/// Records a node or its permanent removal.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PutNode {
    /// The node.
    #[prost(message, required, tag = "1")]
    pub record: NodeRecord,
}

/// Makes every replica hash its state as of this entry, so that they can compare it. Changes nothing.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct CheckState {}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutNode) -> Result<(), OpError> {
    let record = &op.record;
    if record.id == 0 {
        return Err(reject(code::INVALID, "record.id", "0 is not a node"));
    }
    if !record.is_removed && record.incarnation.len() != INCARNATION_BYTES {
        let message = format!("expected {INCARNATION_BYTES} bytes");
        return Err(reject(code::INVALID, "record.incarnation", message));
    }
    if record.region.len() > REGION_BYTES_MAX || record.region.chars().any(char::is_control) {
        let message =
            format!("expected at most {REGION_BYTES_MAX} bytes without control characters");
        return Err(reject(code::INVALID, "record.region", message));
    }
    let before = query::node(overlay.state(), record.id)?.map(|before| before.value);
    if let Some(before) = &before {
        if before.is_removed && !record.is_removed {
            let message = format!("node {} was removed; ids are never used again", record.id);
            return Err(reject(code::NODE_REMOVED, "record.id", message));
        }
        if !record.is_removed && before.incarnation != record.incarnation {
            let message = format!(
                "node {} is another one; ids are never used again",
                record.id
            );
            return Err(reject(code::NODE_TAKEN, "record.incarnation", message));
        }
        if before == record {
            return Ok(());
        }
    }
    let id = key::node_id(record.id);
    let stored = NodeRecord {
        // A removed node retains its incarnation.
        incarnation: match before {
            Some(before) if record.is_removed => before.incarnation,
            _ => Bytes::copy_from_slice(&record.incarnation),
        },
        ..record.clone()
    };
    overlay.put_record(EnvironmentId::NONE, &id, &stored)?;
    overlay.changed(
        ResourceKind::Node,
        EnvironmentId::NONE,
        &id,
        "",
        record.is_removed,
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        MemoryState, Op, Reply, Txn, apply, level,
        op::{PutCluster, SetFeatureLevel},
    };

    fn node(id: u64, incarnation: u8, is_removed: bool) -> Op {
        let record = NodeRecord {
            id,
            incarnation: Bytes::from(vec![incarnation; INCARNATION_BYTES]),
            region: "eu".to_owned(),
            is_removed,
            ..NodeRecord::default()
        };
        PutNode { record }.into()
    }

    struct Replica {
        state: MemoryState,
        index: u64,
    }

    impl Replica {
        fn at_level(level: u32) -> Self {
            let mut replica = Self {
                state: MemoryState::new(),
                index: 0,
            };
            let cluster = PutCluster {
                cluster_id: "c".to_owned(),
                trust_domain: "c".to_owned(),
                epoch: 1,
            };
            let ops = vec![cluster.into(), SetFeatureLevel { level }.into()];
            assert_eq!(replica.code(ops), "");
            replica
        }

        /// Returns the rejection code, or an empty string on success.
        fn code(&mut self, ops: Vec<Op>) -> String {
            self.index += 1;
            let txn = Txn {
                ops,
                ..Txn::default()
            };
            let applied = apply(&self.state, self.index, &txn).unwrap();
            self.state.commit(applied.writes);
            match applied.reply {
                Reply::Done { .. } => String::new(),
                Reply::Rejected { code, .. } => code,
                conflict @ Reply::Conflict { .. } => panic!("{conflict:?}"),
            }
        }
    }

    #[test]
    fn node_ids_are_never_reused() {
        let mut replica = Replica::at_level(level::SUPPORTED);
        for (op, expected) in [
            (node(2, 7, false), ""),
            (node(2, 7, false), ""),
            (node(2, 8, false), code::NODE_TAKEN),
            (node(2, 0, true), ""),
            (node(2, 7, false), code::NODE_REMOVED),
            (node(2, 8, false), code::NODE_REMOVED),
            (node(2, 7, true), ""),
            (node(0, 7, false), code::INVALID),
            (node(3, 7, true), ""),
            (node(3, 7, false), code::NODE_REMOVED),
        ] {
            assert_eq!(replica.code(vec![op.clone()]), expected, "{op:?}");
        }
        let gone = query::node(&replica.state, 2).unwrap().unwrap().value;
        assert_eq!(gone.incarnation, vec![7; INCARNATION_BYTES]);
    }

    #[test]
    fn rejects_node_records_at_older_level() {
        let mut replica = Replica::at_level(1);
        assert_eq!(replica.code(vec![node(2, 7, false)]), code::FEATURE_LEVEL);
        assert_eq!(
            replica.code(vec![CheckState {}.into()]),
            code::FEATURE_LEVEL
        );
        let raise = SetFeatureLevel { level: 2 }.into();
        assert_eq!(replica.code(vec![raise, node(2, 7, false)]), "");
    }
}
