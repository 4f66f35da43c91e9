//! Limits the routes of each namespace.

use std::collections::{BTreeMap, BTreeSet};

use crate::{objects::Key, translate::RouteSummary};

pub(super) struct RouteShares {
    limit: usize,
    counts: BTreeMap<String, usize>,
    /// The routes that did not fit, by namespace.
    waiting: BTreeMap<String, BTreeSet<Key>>,
}

impl RouteShares {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            limit,
            counts: BTreeMap::new(),
            waiting: BTreeMap::new(),
        }
    }

    /// Forgets a route before it is translated again.
    pub(super) fn release(&mut self, key: &Key, summary: &RouteSummary) {
        if let Some(waiting) = self.waiting.get_mut(&key.namespace) {
            waiting.remove(key);
        }
        if summary.is_counted
            && let Some(count) = self.counts.get_mut(&key.namespace)
        {
            *count -= 1;
            if *count == 0 {
                self.counts.remove(&key.namespace);
            }
        }
    }

    /// Removes and returns the waiting routes that may fit now.
    pub(super) fn take_waiting(&mut self) -> Vec<Key> {
        let mut keys = Vec::new();
        self.waiting.retain(|namespace, waiting| {
            let count = self.counts.get(namespace).copied().unwrap_or_default();
            keys.extend((count..self.limit).map_while(|_| waiting.pop_first()));
            !waiting.is_empty()
        });
        keys
    }

    /// Counts a route, or rejects it. A stored route always fits, so that no other one ends its protection.
    pub(super) fn admit(&mut self, key: &Key, summary: &mut RouteSummary, is_stored: bool) -> bool {
        let count = self.counts.entry(key.namespace.clone()).or_default();
        summary.is_counted = is_stored || *count < self.limit;
        if summary.is_counted {
            *count += 1;
        } else {
            summary.exceed_share(&key.namespace, self.limit);
            let waiting = self.waiting.entry(key.namespace.clone()).or_default();
            waiting.insert(key.clone());
        }
        summary.is_counted
    }
}
