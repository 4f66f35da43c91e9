//! Tells which of two matches has had a request first.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Since when a route has had its requests. The numbers rise within a tag, and a match on a host has the higher of their two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct SequenceNumbers {
    /// The number of each host, by gateway and [`host_key`](super::host_key).
    pub hosts: BTreeMap<String, BTreeMap<String, u64>>,
    /// The number of each match of each rule.
    pub matches: Vec<Vec<u64>>,
}

impl SequenceNumbers {
    /// Returns the number of a host key, if the route has it on this gateway.
    #[must_use]
    pub fn of_host(&self, gateway: &str, key: &str) -> Option<u64> {
        self.hosts.get(gateway)?.get(key).copied()
    }

    /// Returns the number of the match at `position` in a rule.
    #[must_use]
    pub fn of_match(&self, rule: usize, position: usize) -> u64 {
        let numbers = self.matches.get(rule);
        numbers
            .and_then(|all| all.get(position))
            .map_or(0, |number| *number)
    }
}
