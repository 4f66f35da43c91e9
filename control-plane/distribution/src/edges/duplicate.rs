//! Detects processes that share the identity of one edge, as after a data directory was copied.
//!
//! A restart also shows two boot IDs, but the old one never appears again after the new one.

use std::collections::VecDeque;

use tidegate_proto::raft::v1::PeerEdge;

/// Maximum number of boot IDs remembered per edge.
const BOOT_IDS_MAX: usize = 8;
/// How long a duplicate is reported after it was last seen: several heartbeats and reconnects.
const REPORTED_MS: u64 = 30_000;
/// Tolerated difference between the clocks of two nodes.
const CLOCK_SKEW_MS: u64 = 2_000;

/// Boot IDs of the processes that connected to this node under one identity, latest last.
#[derive(Debug, Default)]
pub(super) struct BootHistory(VecDeque<String>);

impl BootHistory {
    /// Records a connection. Returns true if this process had already been replaced by another one.
    pub(super) fn connect(&mut self, boot_id: &str) -> bool {
        if self.0.back().is_some_and(|latest| latest == boot_id) {
            return false;
        }
        let has_returned = self.0.iter().any(|known| known == boot_id);
        if self.0.len() >= BOOT_IDS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(boot_id.to_owned());
        has_returned
    }
}

/// Returns when a duplicate was last seen, given the entries that two nodes have for one edge; 0 for never.
pub(super) fn seen_ms(one: &PeerEdge, other: &PeerEdge) -> u64 {
    let known = one.duplicate_seen_ms.max(other.duplicate_seen_ms);
    let differ = one.boot_id != other.boot_id;
    // The stream of a crashed process may still be open, but it is silent.
    let both_connected = one.connected_since_ms.max(other.connected_since_ms);
    let both_alive = one.last_seen_ms.min(other.last_seen_ms);
    let overlap = both_alive > both_connected.saturating_add(CLOCK_SKEW_MS);
    if differ && one.connected && other.connected && overlap {
        known.max(both_alive)
    } else {
        known
    }
}

/// Returns whether several processes have recently used the identity of `edge`.
pub fn is_duplicate(edge: &PeerEdge, now_ms: u64) -> bool {
    edge.duplicate_seen_ms != 0 && now_ms.saturating_sub(edge.duplicate_seen_ms) < REPORTED_MS
}

#[cfg(test)]
mod tests {
    use super::{super::registry::merge, *};

    #[test]
    fn restarts_and_reconnects_are_not_duplicates() {
        let mut processes = BootHistory::default();
        let found = ["a", "a", "b", "c", "c", "b"].map(|boot_id| processes.connect(boot_id));
        assert_eq!(found, [false, false, false, false, false, true]);
    }

    #[test]
    fn two_nodes_see_a_duplicate_only_if_both_processes_are_alive() {
        let entry = |boot_id: &str, connected_since_ms, last_seen_ms| PeerEdge {
            connected: true,
            boot_id: boot_id.to_owned(),
            connected_since_ms,
            last_seen_ms,
            ..PeerEdge::default()
        };
        let check = |old: PeerEdge, now_ms| {
            let merged = merge([(1, old), (2, entry("new", 50_000, 60_000))]);
            is_duplicate(&merged[""].1, now_ms)
        };
        assert!(check(entry("old", 0, 59_000), 60_000));
        assert!(!check(entry("old", 0, 59_000), 59_000 + REPORTED_MS));
        assert!(!check(entry("old", 0, 49_000), 60_000), "it has crashed");
        assert!(!check(entry("new", 0, 59_000), 60_000), "it has moved");
    }
}
