//! The objects of Kubernetes, and which of them have changed.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    kubernetes::{Event, Object},
    objects::{Change, Cluster, Key, ObjectKind},
};

#[derive(Default)]
pub(super) struct Cache {
    pub(super) cluster: Cluster,
    /// Objects that have changed in something that the translation reads.
    pub(super) changed: BTreeSet<Key>,
    /// Objects with any new version, which fails a status patch that is in flight.
    pub(super) touched: BTreeSet<Key>,
    listed: BTreeSet<ObjectKind>,
    /// Versions that the controller has written, and that the watch has not reached.
    ahead: BTreeMap<Key, u64>,
}

impl Cache {
    /// Returns whether every kind has been listed. Until then, a missing object may well exist.
    pub(super) fn is_complete(&self) -> bool {
        self.listed.len() == ObjectKind::ALL.len()
    }

    pub(super) fn apply(&mut self, event: Event) {
        match event {
            Event::Put(object) => {
                let versions = object.version.zip(self.ahead.get(&object.key));
                if versions.is_none_or(|(version, written)| version >= *written) {
                    self.ahead.remove(&object.key);
                    self.put(object);
                }
            }
            Event::Deleted(key) => self.remove(key),
            Event::Listed(kind, keys) => {
                self.listed.insert(kind);
                // Versions go back when Kubernetes is restored from a backup.
                self.ahead.retain(|key, _| key.kind != kind);
                for key in self.cluster.keys(kind) {
                    if !keys.contains(&key) {
                        self.remove(key);
                    }
                }
            }
        }
    }

    /// Stores the response to a write, which earlier events then cannot undo.
    pub(super) fn written(&mut self, object: Object) {
        if let Some(version) = object.version {
            self.ahead.insert(object.key.clone(), version);
        }
        self.put(object);
    }

    fn put(&mut self, Object { key, value, .. }: Object) {
        match self.cluster.put(key.clone(), value) {
            Ok(change) => self.note(key, change),
            Err(error) => {
                // The error can quote a value.
                let error = (key.kind != ObjectKind::Secret).then(|| error.to_string());
                tracing::warn!(kind = key.kind.kind(), namespace = %key.namespace, name = %key.name, error, "cannot read an object");
            }
        }
    }

    fn remove(&mut self, key: Key) {
        self.ahead.remove(&key);
        let change = self.cluster.remove(&key);
        self.note(key, change);
    }

    fn note(&mut self, key: Key, change: Change) {
        // The first translation covers everything.
        if !self.is_complete() {
            return;
        }
        if change == Change::Spec {
            self.changed.insert(key.clone());
        }
        // The controller writes the status of no core kind.
        if !key.kind.group().is_empty() {
            self.touched.insert(key);
        }
    }
}
