//! The discovered endpoint groups that rules share.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use ahash::RandomState;
use tidegate_edge_core::discovery::DiscoveredGroup;

/// Each group with the number of its uses, by its identity.
#[derive(Clone, Debug, Default)]
pub(super) struct Groups(HashMap<usize, (Arc<DiscoveredGroup>, usize), RandomState>);

impl Groups {
    pub(super) fn add(&mut self, groups: impl Iterator<Item = DiscoveredGroup>) {
        for group in groups {
            let (_, uses) = self
                .0
                .entry(group.identity())
                .or_insert_with(|| (Arc::new(group), 0));
            *uses += 1;
        }
    }

    pub(super) fn remove(&mut self, groups: impl Iterator<Item = DiscoveredGroup>) {
        for group in groups {
            if let Entry::Occupied(mut entry) = self.0.entry(group.identity()) {
                let (_, uses) = entry.get_mut();
                *uses -= 1;
                if *uses == 0 {
                    entry.remove();
                }
            }
        }
    }

    /// Returns those that `other` lacks.
    pub(super) fn except(&self, other: Option<&Self>) -> Vec<DiscoveredGroup> {
        let own = self
            .0
            .iter()
            .filter(|(identity, _)| other.is_none_or(|it| !it.0.contains_key(*identity)));
        own.map(|(_, (group, _))| DiscoveredGroup::clone(group))
            .collect()
    }
}
