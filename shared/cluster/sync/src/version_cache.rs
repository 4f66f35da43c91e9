//! Version cache of a relay: the recent versions of its view, and the deltas between them.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::{Arc, Mutex, PoisonError, Weak},
};

use tidegate_proto::sync::v1 as wire;
use tidegate_view::{
    EMPTY_ROOT, Hash, Keyset, SignedKeyset, SignedManifest, TreeChange, VerifiedView, ViewTree,
};

use crate::{
    keyset_to_wire,
    node::{Delta, PublishedView, RequestedObject, delta_changes},
    object_change::ObjectChange,
};

/// Number of versions that a delta can start from; edges further behind compare trees. Versions
/// share unchanged objects.
const VERSIONS_MAX: usize = 64;
/// Number of cached deltas above which dead entries are pruned; a delta lives only while a stream
/// sends it.
const DELTAS_MAX: usize = 64;

/// One verified version.
#[derive(Debug, Clone)]
pub struct Version {
    /// The signed manifest and its tree.
    pub published: Arc<PublishedView>,
    view: Arc<VerifiedView>,
}

impl Version {
    /// Returns the ID of the view.
    pub fn view_id(&self) -> &str {
        &self.view.manifest().view_id
    }
}

/// Versions, keysets and deltas available to relayed edges.
#[derive(Debug, Default)]
pub struct VersionCache {
    versions: Mutex<VecDeque<Version>>,
    /// From the pinned root to the newest one, by version.
    keysets: Mutex<BTreeMap<u64, SignedKeyset>>,
    deltas: Mutex<HashMap<(Hash, Hash, u64), Weak<Delta>>>,
}

impl VersionCache {
    /// Adds a verified version and returns it. The caller notifies the streams that wait for one.
    pub fn put(&self, view: &Arc<VerifiedView>, signed: &SignedManifest) -> Version {
        let published = PublishedView {
            position: view.manifest().position(),
            manifest: signed.clone(),
            tree: view.tree().clone(),
        };
        let version = Version {
            published: Arc::new(published),
            view: Arc::clone(view),
        };
        let mut versions = self.versions.lock().unwrap_or_else(PoisonError::into_inner);
        versions.push_back(version.clone());
        if versions.len() > VERSIONS_MAX {
            versions.pop_front();
        }
        version
    }

    /// Sets the keyset chain from the pinned root to the newest keyset.
    pub fn set_keysets(&self, chain: &[SignedKeyset]) {
        let by_version = chain.iter().filter_map(|signed| {
            let version = Keyset::decode(&signed.keyset).ok()?.version;
            Some((version, signed.clone()))
        });
        *self.keysets.lock().unwrap_or_else(PoisonError::into_inner) = by_version.collect();
    }

    /// Keysets after a version, oldest first, and the version they lead to.
    pub fn keysets_after(&self, version: u64) -> (Vec<wire::SignedKeyset>, u64) {
        let keysets = self.keysets.lock().unwrap_or_else(PoisonError::into_inner);
        let newer = keysets.range(version.saturating_add(1)..);
        let newest = keysets
            .last_key_value()
            .map_or(version, |(newest, _)| *newest);
        let newer = newer.map(|(_, signed)| keyset_to_wire(signed));
        (newer.collect(), newest.max(version))
    }

    /// Returns the delta from a root to a version; `None` if either has been evicted, or there are
    /// too many changes.
    pub fn delta(&self, from: Hash, to: &PublishedView) -> Option<Arc<Delta>> {
        let target = self.find(|version| version.published.position == to.position)?;
        let base = if from == EMPTY_ROOT {
            ViewTree::new()
        } else {
            let base = self.find(|version| version.published.position.root == from)?;
            base.published.tree.clone()
        };
        // The lock is held while encoding, so that edges that need the same delta wait and reuse
        // it.
        let mut deltas = self.deltas.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (from, to.position.root, to.position.revision);
        if let Some(delta) = deltas.get(&key).and_then(Weak::upgrade) {
            return Some(delta);
        }
        let changes = delta_changes(&base, &target.published.tree)?;
        let changes = changes
            .into_iter()
            .map(|change| change_of(change, &target.view));
        let changes: Vec<_> = changes.collect::<Option<_>>()?;
        let delta = Arc::new(Delta::encode(from, target.published, changes));
        if deltas.len() >= DELTAS_MAX {
            deltas.retain(|_, delta| delta.strong_count() > 0);
        }
        deltas.insert(key, Arc::downgrade(&delta));
        Some(delta)
    }

    /// Returns objects of a version; `None` if it has been evicted.
    pub fn objects(
        &self,
        of: &PublishedView,
        requested: Vec<RequestedObject>,
    ) -> Option<Vec<ObjectChange>> {
        let version = self.find(|version| version.published.position == of.position)?;
        let objects = requested
            .into_iter()
            .map(|RequestedObject { kind, id, .. }| {
                let object = version.view.get(&kind, &id)?.clone();
                Some(ObjectChange {
                    kind,
                    id,
                    object: Some(object),
                })
            });
        objects.collect()
    }

    fn find(&self, predicate: impl Fn(&Version) -> bool) -> Option<Version> {
        let versions = self.versions.lock().unwrap_or_else(PoisonError::into_inner);
        let mut newest_first = versions.iter().rev();
        newest_first.find(|version| predicate(version)).cloned()
    }
}

fn change_of(change: TreeChange, view: &VerifiedView) -> Option<ObjectChange> {
    Some(match change {
        TreeChange::Remove { kind, id } => ObjectChange {
            kind: kind.to_string(),
            id: id.to_string(),
            object: None,
        },
        TreeChange::Put(leaf) => ObjectChange {
            object: Some(view.get(&leaf.kind, &leaf.id)?.clone()),
            kind: leaf.kind.to_string(),
            id: leaf.id.to_string(),
        },
    })
}
