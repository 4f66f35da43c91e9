//! Recognises a cluster whose brokers report different cluster IDs. Each of their responses would begin a switch.

use std::collections::BTreeSet;

/// A switch by DNS can keep the brokers' names, and a late response of the former cluster then makes three changes.
const CHANGES_MIN: u8 = 4;
/// An ID that has not changed for so long is that of all brokers.
const SETTLED_MS: u64 = 15 * 60 * 1000;

/// The recent changes of the ID among responses that list the same brokers.
#[derive(Debug, Default)]
pub(super) struct IdChanges {
    id: String,
    /// Their hosts and ports.
    brokers: BTreeSet<(String, i64)>,
    count: u8,
    last_ms: u64,
}

impl IdChanges {
    /// Takes the content of a `Metadata` response.
    pub(super) fn record(&mut self, id: &str, brokers: BTreeSet<(String, i64)>, now_ms: u64) {
        let has_other_brokers = brokers.is_disjoint(&self.brokers);
        if has_other_brokers || now_ms.saturating_sub(self.last_ms) >= SETTLED_MS {
            self.count = 0;
        }
        if id != self.id && !has_other_brokers && brokers.len() > 1 {
            (self.count, self.last_ms) = (self.count.saturating_add(1), now_ms);
            if self.count == CHANGES_MIN {
                tracing::warn!(
                    one = self.id.as_str(),
                    other = id,
                    "ignoring the ID of a Kafka cluster whose brokers report different ones"
                );
            }
        }
        id.clone_into(&mut self.id);
        self.brokers = brokers;
    }

    pub(super) fn are_mixed(&self) -> bool {
        self.count >= CHANGES_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ids_that_keep_changing_among_the_same_brokers_are_mixed() {
        let brokers = |host: char| BTreeSet::from([1, 2].map(|port| (host.to_string(), port)));
        for (ids, hosts, interval_ms, expected) in [
            ("ababa", "xxxxx", 1, true),
            ("ababb", "xxxxx", 1, false),
            ("ababa", "xyxyx", 1, false),
            ("ababa", "xxxxx", SETTLED_MS, false),
            ("ababaaa", "xxxxxxx", SETTLED_MS / 2, false),
        ] {
            let mut changes = IdChanges::default();
            for (step, (id, host)) in (0_u64..).zip(ids.chars().zip(hosts.chars())) {
                changes.record(&id.to_string(), brokers(host), step * interval_ms);
            }
            assert_eq!(changes.are_mixed(), expected, "{ids} at {hosts}");
        }
    }
}
