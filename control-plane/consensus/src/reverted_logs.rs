//! Detects a node whose disk was restored from an older copy. It has its old incarnation, but has forgotten entries that it
//! acknowledged, and perhaps votes.
//!
//! The leader notices when the node reports a conflict at such an entry. A new leader may refill the log without a conflict,
//! so heartbeats pass the acknowledged indexes on, and the node itself compares its own with the log that it has opened. Nothing
//! of this is stored.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(crate) struct RevertedLogs {
    /// By node, the last committed index that it is known to have stored. No leader truncates that entry.
    acknowledged: Mutex<BTreeMap<u64, u64>>,
    reverted: Mutex<BTreeSet<u64>>,
    /// The last index that this node had at its start, until it leads or a leader first writes to it.
    opened_at: Mutex<Option<u64>>,
}

impl RevertedLogs {
    pub(crate) fn open(&self, last_index: u64) {
        *self.opened_at.lock() = Some(last_index);
    }

    /// Records that this node leads, so that its log grows without a message.
    pub(crate) fn lead(&self) {
        *self.opened_at.lock() = None;
    }

    /// Returns whether the first message of a leader shows that this node has lost entries. Later ones may count what it has
    /// acknowledged since its start.
    pub(crate) fn is_own_log_short(&self, acknowledged: Option<u64>) -> bool {
        self.opened_at
            .lock()
            .take()
            .is_some_and(|last_index| acknowledged > Some(last_index))
    }

    /// Takes in committed indexes that nodes have acknowledged.
    pub(crate) fn learn(&self, indexes: impl IntoIterator<Item = (u64, u64)>) {
        let mut acknowledged = self.acknowledged.lock();
        for (node, index) in indexes {
            let known = acknowledged.entry(node).or_default();
            *known = index.max(*known);
        }
    }

    pub(crate) fn acknowledged(&self, node: u64) -> Option<u64> {
        self.acknowledged.lock().get(&node).copied()
    }

    /// Returns whether `node`, which lacks the entry `conflict`, has lost it. `acknowledged` is from before the message was
    /// sent.
    pub(crate) fn check(&self, node: u64, conflict: u64, acknowledged: Option<u64>) -> bool {
        let is_lost = Some(conflict) <= acknowledged;
        if is_lost && self.reverted.lock().insert(node) {
            tracing::error!(
                node,
                entry = conflict,
                "a node has lost log entries that it had acknowledged, as when its disk is restored from a copy; replace it"
            );
        }
        is_lost
    }

    pub(crate) fn is_reverted(&self, node: u64) -> bool {
        self.reverted.lock().contains(&node)
    }
}
