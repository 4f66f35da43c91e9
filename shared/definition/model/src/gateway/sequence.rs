//! Tells edges which of two rules has had a request first.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Match;

/// Sequence numbers by gateway and [`host_key`](super::host_key).
pub type HostNumbers = BTreeMap<String, BTreeMap<String, u64>>;

/// Since when a route has had its requests. The numbers rise within a tag, and a match on a host has the higher of their two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SequenceNumbers {
    /// The numbers of its hosts.
    pub hosts: HostNumbers,
    /// The number of each match of each rule.
    pub matches: Vec<Vec<u64>>,
    /// Empty unless the route is a reservation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub inherited: Vec<InheritedNumbers>,
}

/// Requests that a namespace has protected for longer than its route has had its present hosts or matches.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InheritedNumbers {
    /// Their hosts.
    pub hosts: HostNumbers,
    /// Their matches, each with its number.
    pub matches: Vec<(Match, u64)>,
}
