//! A map from keys to the IDs of the entries that have them.

use std::collections::{BTreeMap, BTreeSet};

/// Finds entries by their keys. An entry has any number of keys, and several entries can have the same key.
#[derive(Clone, Debug)]
pub struct InvertedIndex<K> {
    keys: BTreeMap<String, Vec<K>>,
    ids: BTreeMap<K, BTreeSet<String>>,
    shared: BTreeSet<K>,
}

impl<K> Default for InvertedIndex<K> {
    fn default() -> Self {
        Self {
            keys: BTreeMap::new(),
            ids: BTreeMap::new(),
            shared: BTreeSet::new(),
        }
    }
}

impl<K: Clone + Ord> InvertedIndex<K> {
    /// Replaces the keys of an entry.
    pub fn set(&mut self, id: &str, keys: impl IntoIterator<Item = K>) {
        for key in self.keys.remove(id).unwrap_or_default() {
            let Some(ids) = self.ids.get_mut(&key) else {
                continue;
            };
            ids.remove(id);
            if ids.is_empty() {
                self.ids.remove(&key);
            } else if ids.len() == 1 {
                self.shared.remove(&key);
            }
        }
        let keys = Vec::from_iter(keys);
        for key in &keys {
            let ids = self.ids.entry(key.clone()).or_default();
            ids.insert(id.to_owned());
            if ids.len() == 2 {
                self.shared.insert(key.clone());
            }
        }
        if !keys.is_empty() {
            self.keys.insert(id.to_owned(), keys);
        }
    }

    /// Returns the IDs of the entries that have each key. No set is empty.
    pub fn by_key(&self) -> &BTreeMap<K, BTreeSet<String>> {
        &self.ids
    }

    /// Returns the keys that several entries have, with the IDs of those entries.
    pub fn shared(&self) -> impl Iterator<Item = (&K, &BTreeSet<String>)> {
        let keys = self.shared.iter();
        keys.filter_map(|key| self.ids.get_key_value(key))
    }
}
