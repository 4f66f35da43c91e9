//! Node registry and incarnation fencing.
//!
//! Raft assumes that a voter remembers its votes and log. That no longer holds for a voter that was
//! wiped, removed, or left out of a disaster recovery. Their messages are rejected before they
//! reach consensus, with a reason that makes them stop.

use std::{collections::BTreeMap, fmt};

use bytes::Bytes;
use tidegate_proto::raft::v1::ClusterStamp;
use tidegate_state::{ReadError, StateReader, query};
use tonic::{Status, metadata::MetadataValue};

/// 16 random bytes generated with a data directory. Identifies a node's data, as opposed to its ID.
pub type Incarnation = [u8; 16];

/// Response header that carries the eviction reason.
const EVICTION_HEADER: &str = "tidegate-dismissal";

/// Why a node was evicted from its cluster. It must not rejoin under the same ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvictionReason {
    /// It was removed.
    Removed,
    /// The cluster was recovered without it.
    LeftBehind,
    /// The cluster knows this ID with a different data directory, or with a newer state of this one.
    Wiped,
    /// Its state differs from that of the other nodes.
    Diverged,
}

impl EvictionReason {
    const ALL: [Self; 4] = [Self::Removed, Self::LeftBehind, Self::Wiped, Self::Diverged];

    /// Stable name, for files and messages.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Removed => "REMOVED",
            Self::LeftBehind => "LEFT_BEHIND",
            Self::Wiped => "WIPED",
            Self::Diverged => "DIVERGED",
        }
    }

    /// Parses a stable name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.name() == name)
    }
}

impl fmt::Display for EvictionReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Removed => "this node was removed from its cluster",
            Self::LeftBehind => {
                "the cluster was recovered without this node, whose data predates the recovery"
            }
            Self::Wiped => {
                "the cluster knows this node with data that is not in its data directory; a voter that lost its log must \
                 not vote again"
            }
            Self::Diverged => "the state of this node differs from that of the majority",
        })
    }
}

/// The node records of the replicated state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct NodeRegistry {
    epoch: u64,
    nodes: BTreeMap<u64, NodeEntry>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct NodeEntry {
    incarnation: Bytes,
    is_removed: bool,
}

/// Why a message is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StampRejection {
    /// The sender belongs to another cluster.
    WrongCluster,
    /// The sender is evicted and must stop.
    Evicted(EvictionReason),
    /// The message is for an earlier incarnation of this ID, so this node must stop.
    WrongIncarnation,
    /// The message is for an earlier node at this address, perhaps one whose disk was replaced.
    WrongNode,
}

impl NodeRegistry {
    pub(crate) fn read(state: &dyn StateReader) -> Result<Self, ReadError> {
        let epoch = query::cluster(state)?.map_or(0, |cluster| cluster.value.epoch);
        let nodes = query::nodes(state)?.into_iter().map(|node| {
            let entry = NodeEntry {
                incarnation: node.incarnation,
                is_removed: node.is_removed,
            };
            (node.id, entry)
        });
        Ok(Self {
            epoch,
            nodes: nodes.collect(),
        })
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns a node's incarnation, or empty bytes if unknown.
    pub(crate) fn incarnation(&self, node: u64) -> Bytes {
        let entry = self.nodes.get(&node);
        entry.map_or_else(Bytes::new, |entry| entry.incarnation.clone())
    }

    /// Checks whether this node, `node_id`, accepts a message. `is_member` reports whether the
    /// sender is a member as known here, and is called only for suspicious senders.
    ///
    /// Members are never evicted: one may be lagging, and catches up from the log.
    pub(crate) fn check_stamp(
        &self,
        stamp: &ClusterStamp,
        cluster_id: &str,
        node_id: u64,
        incarnation: &Incarnation,
        is_member: impl FnOnce() -> bool,
    ) -> Result<(), StampRejection> {
        if stamp.cluster_id != cluster_id {
            return Err(StampRejection::WrongCluster);
        }
        let sender = self.nodes.get(&stamp.from_node);
        let is_removed = sender.is_some_and(|sender| sender.is_removed);
        // A node without an epoch has no data yet, so none from an earlier epoch.
        let is_older = stamp.epoch != 0 && stamp.epoch < self.epoch;
        if (is_removed || is_older) && !is_member() {
            return Err(StampRejection::Evicted(if is_older {
                EvictionReason::LeftBehind
            } else {
                EvictionReason::Removed
            }));
        }
        if stamp.to_node != 0 && stamp.to_node != node_id {
            return Err(StampRejection::WrongNode);
        }
        if !stamp.to_incarnation.is_empty() && stamp.to_incarnation != incarnation.as_slice() {
            return Err(StampRejection::WrongIncarnation);
        }
        Ok(())
    }
}

impl StampRejection {
    /// Converts the rejection to a gRPC status.
    pub(crate) fn status(self) -> Status {
        let (text, eviction) = match self {
            Self::WrongCluster => ("message from another cluster".to_owned(), None),
            Self::Evicted(eviction) => (eviction.to_string(), Some(eviction)),
            Self::WrongIncarnation => ("the node that had this id is gone".to_owned(), None),
            Self::WrongNode => ("another node has this address now".to_owned(), None),
        };
        let mut status = Status::permission_denied(text);
        if let Some(eviction) = eviction {
            let name = MetadataValue::from_static(eviction.name());
            status.metadata_mut().insert(EVICTION_HEADER, name);
        }
        status
    }
}

/// Extracts the eviction reason from a peer's rejection.
pub(crate) fn eviction_in(status: &Status) -> Option<EvictionReason> {
    let name = status.metadata().get(EVICTION_HEADER)?.to_str().ok()?;
    EvictionReason::from_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: Incarnation = [1; 16];

    fn registry() -> NodeRegistry {
        let entry = |incarnation: u8, is_removed| NodeEntry {
            incarnation: Bytes::from(vec![incarnation; 16]),
            is_removed,
        };
        NodeRegistry {
            epoch: 2,
            nodes: BTreeMap::from([
                (1, entry(1, false)),
                (2, entry(2, false)),
                (3, entry(3, true)),
            ]),
        }
    }

    #[test]
    fn accepts_only_members_and_new_nodes() {
        let check_stamp = |stamp: &ClusterStamp, is_member| {
            registry().check_stamp(stamp, "c", 1, &OWN, || is_member)
        };
        let check = |cluster: &str, from_node, epoch, to: &[u8], is_member, expected| {
            let stamp = ClusterStamp {
                acknowledged: [].into(),
                cluster_id: cluster.to_owned(),
                from_node,
                epoch,
                to_incarnation: Bytes::copy_from_slice(to),
                to_node: 1,
            };
            let checked = check_stamp(&stamp, is_member);
            assert_eq!(checked, expected, "{stamp:?}, member: {is_member}");
        };
        let evicted = |eviction| Err(StampRejection::Evicted(eviction));
        check("c", 2, 2, &OWN, true, Ok(()));
        check("other", 2, 2, &OWN, true, Err(StampRejection::WrongCluster));
        // A lagging member, and a new node with no data yet.
        check("c", 2, 1, &OWN, true, Ok(()));
        check("c", 9, 0, &[], false, Ok(()));
        check("c", 3, 2, &OWN, false, evicted(EvictionReason::Removed));
        check("c", 3, 1, &OWN, false, evicted(EvictionReason::LeftBehind));
        check("c", 9, 1, &OWN, false, evicted(EvictionReason::LeftBehind));
        // The removal is not applied yet.
        check("c", 3, 2, &OWN, true, Ok(()));
        check(
            "c",
            2,
            2,
            &[7; 16],
            true,
            Err(StampRejection::WrongIncarnation),
        );
        // This node took over another node's address.
        let misdirected = ClusterStamp {
            acknowledged: [].into(),
            cluster_id: "c".to_owned(),
            from_node: 2,
            epoch: 2,
            to_incarnation: Bytes::from_static(&[7; 16]),
            to_node: 9,
        };
        assert_eq!(
            check_stamp(&misdirected, true),
            Err(StampRejection::WrongNode)
        );
    }

    #[test]
    fn eviction_reason_round_trips() {
        for eviction in EvictionReason::ALL {
            let status = StampRejection::Evicted(eviction).status();
            assert_eq!(eviction_in(&status), Some(eviction));
        }
        assert_eq!(eviction_in(&StampRejection::WrongCluster.status()), None);
    }
}
