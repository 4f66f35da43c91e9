//! The waves of a rollout that changes a Kafka cluster. They take whole tenants, because two edges of a tenant that
//! disagree would spread its topics and consumer groups over two clusters.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tidegate_proto::sync::v1::{TenantSelector, Wave};
use tidegate_sync::waves::EdgeLabels;

/// Which tenants switch together, and in which wave.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantWaves {
    /// All remaining tenants are one more group, with the next index.
    groups: Vec<BTreeSet<String>>,
    /// The indexes of the groups that keep their cluster.
    unchanged: BTreeSet<usize>,
    /// The indexes of the groups in each wave that has started, except in the wave of all edges.
    waves: Vec<BTreeSet<usize>>,
}

impl TenantWaves {
    /// In `groups`, the empty name stands for the edges without a tenant.
    pub fn new(groups: Vec<BTreeSet<String>>, unchanged: BTreeSet<usize>) -> Self {
        Self {
            groups,
            unchanged,
            waves: Vec::new(),
        }
    }

    fn group_of(&self, tenant: &str) -> usize {
        let named = self.groups.iter().position(|group| group.contains(tenant));
        named.unwrap_or(self.groups.len())
    }

    /// Whether a tenant gets another cluster.
    pub(super) fn moves(&self, tenant: &str) -> bool {
        !self.unchanged.contains(&self.group_of(tenant))
    }

    /// Starts a wave, which takes groups by the lowest rank of their `edges` until it has `percent` of those edges.
    /// Groups that keep their cluster come last, because they cannot show whether the switch works.
    pub(super) fn start(&mut self, mut edges: Vec<&EdgeLabels>, percent: f64) {
        edges.sort_by_key(|edge| (!self.moves(&edge.tenant), edge.rank));
        let groups: Vec<_> = edges
            .iter()
            .map(|edge| self.group_of(&edge.tenant))
            .collect();
        let (mut taken, mut count) = (BTreeSet::new(), 0_usize);
        for &group in &groups {
            if count as f64 * 100.0 < groups.len() as f64 * percent && taken.insert(group) {
                count += groups.iter().filter(|other| **other == group).count();
            }
        }
        self.waves.push(taken);
    }

    /// Returns a wave as edges receive it. It names tenants, so an edge that joins later follows its own.
    pub(super) fn wave(&self, index: usize) -> Option<Wave> {
        let taken = self.waves.get(index)?;
        let is_inverted = taken.contains(&self.groups.len());
        let groups = self.groups.iter().enumerate();
        let named = groups.filter(|(group, _)| taken.contains(group) != is_inverted);
        Some(Wave {
            tenants: Some(TenantSelector {
                names: named.flat_map(|(_, names)| names).cloned().collect(),
                is_inverted,
            }),
            ..Wave::default()
        })
    }
}
