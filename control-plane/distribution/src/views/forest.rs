//! One tree per registered view, grown from the applied log. Pure: no I/O, no clock.
//!
//! A manifest describes the content at a log index (its revision), but arrives later in the log,
//! when the tree may have grown further. So each view remembers its trees since the last
//! published one, and compares the published root with the tree of that index.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use tidegate_model::{TagError, TagSelector};
use tidegate_state::{LiveChange, ReadError, ViewRecord, query};
use tidegate_sync::{edge::Position, node::PublishedView};
use tidegate_view::{Hash, SignedManifest, ViewTree};

/// Published versions kept per view: an edge that holds one of them gets a plain delta.
pub(super) const PUBLISHED_MAX: usize = 64;
/// Trees kept since the last published one. A leader publishes five times per second, so only a
/// cluster that cannot publish reaches this; such a manifest is then taken if the newest tree has
/// its root.
const UNPUBLISHED_MAX: usize = 4096;

/// A published root that is not the root of this node's own tree: one of the two is corrupt.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("view {view_id} at revision {revision}: published root {published}, own root {own}")]
pub struct RootMismatch {
    view_id: String,
    revision: u64,
    published: String,
    own: String,
}

/// A view whose newest content is not published.
#[derive(Debug, Clone)]
pub struct Unpublished {
    pub view_id: String,
    pub tree: ViewTree,
    pub previous_root: Hash,
}

/// A live object, with the tags that decide which views it is in.
#[derive(Debug, Clone)]
pub struct LiveObject<'a> {
    pub environment: &'a str,
    pub kind: &'a str,
    pub id: &'a str,
    /// `None` if the object was removed.
    pub object_hash: Option<Hash>,
    pub(super) object_len: u64,
    pub tags: BTreeSet<String>,
    pub plan_tags: Vec<BTreeSet<String>>,
    pub is_everywhere: bool,
}

impl<'a> From<&'a LiveChange> for LiveObject<'a> {
    fn from(change: &'a LiveChange) -> Self {
        let plan_tags = change.plan_tags.iter();
        Self {
            environment: &change.environment,
            kind: &change.kind,
            id: &change.id,
            object_hash: change.object_hash,
            object_len: change.object_len,
            tags: change.tags.iter().cloned().collect(),
            plan_tags: plan_tags
                .map(|tags| tags.iter().cloned().collect())
                .collect(),
            is_everywhere: change.is_everywhere,
        }
    }
}

impl<'a> LiveObject<'a> {
    /// Converts a live object read from the state.
    ///
    /// # Errors
    /// Fails if the stored record is malformed.
    pub fn read(environment: &'a str, found: &'a query::LiveObject) -> Result<Self, ReadError> {
        let record = &found.record;
        let plan_tags = record.plan_tags.iter();
        Ok(Self {
            environment,
            kind: &found.kind,
            id: &found.id,
            object_hash: Some(query::hash_of(&record.object_hash)?),
            object_len: record.object_len,
            tags: record.tags.iter().cloned().collect(),
            plan_tags: plan_tags
                .map(|set| set.tags.iter().cloned().collect())
                .collect(),
            is_everywhere: record.is_everywhere,
        })
    }
}

/// All views of this node.
#[derive(Debug, Default)]
pub struct Forest {
    views: BTreeMap<String, GrownView>,
}

#[derive(Debug)]
pub struct GrownView {
    environment: String,
    selector: TagSelector,
    tree: ViewTree,
    /// Log index of the state the view was grown from; older changes are in it already.
    grown_at: u64,
    /// Content at each index since the last published one; never empty.
    versions: VecDeque<(u64, ViewTree)>,
    published: VecDeque<Arc<PublishedView>>,
}

impl GrownView {
    /// Creates an empty view at `index`. Add the objects live at that index with [`GrownView::fill`].
    ///
    /// # Errors
    /// Fails if the tags of the view are invalid.
    pub fn new(record: &ViewRecord, index: u64) -> Result<Self, TagError> {
        let tags: Vec<String> = record
            .inclusions
            .iter()
            .cloned()
            .chain(record.exclusions.iter().map(|tag| format!("!{tag}")))
            .collect();
        let tree = ViewTree::new();
        Ok(Self {
            environment: record.environment.clone(),
            selector: TagSelector::parse(&tags)?,
            versions: VecDeque::from([(index, tree.clone())]),
            tree,
            grown_at: index,
            published: VecDeque::new(),
        })
    }

    /// Log index of the state the view was grown from.
    pub(super) fn grown_at(&self) -> u64 {
        self.grown_at
    }

    /// Root of the newest content, published or not.
    pub fn root(&self) -> Hash {
        self.tree.root()
    }

    /// The newest published version.
    pub fn newest(&self) -> Option<Arc<PublishedView>> {
        self.published.back().cloned()
    }

    /// Follows one change of the applied log; what the view was grown from has it already.
    pub fn change(&mut self, revision: u64, object: &LiveObject<'_>) {
        if self.environment != object.environment || revision <= self.grown_at {
            return;
        }
        if self.put(object) || self.tree.remove(object.kind, object.id) {
            self.remember(revision);
        }
    }

    /// Adds some of the objects that are live at the index of a new view.
    ///
    /// Versions share nodes, so changing a tree that is also kept as a version copies the path to each change. For what may be
    /// millions of objects that is avoided: no version is kept until they are added.
    pub fn fill(&mut self, objects: &[LiveObject<'_>]) {
        // Otherwise the tree would share its nodes with this version.
        self.versions.clear();
        for object in objects {
            self.put(object);
        }
        self.versions.push_back((self.grown_at, self.tree.clone()));
    }

    /// Inserts an object into the tree; false if it does not belong there.
    fn put(&mut self, object: &LiveObject<'_>) -> bool {
        let is_entitled =
            || object.is_everywhere || self.selector.entitles(&object.tags, &object.plan_tags);
        let Some(hash) = object.object_hash.filter(|_| is_entitled()) else {
            return false;
        };
        self.tree
            .insert(object.kind, object.id, hash, object.object_len);
        true
    }

    fn remember(&mut self, index: u64) {
        match self.versions.back_mut() {
            Some((newest, tree)) if *newest >= index => *tree = self.tree.clone(),
            Some((_, tree)) if tree.root() == self.tree.root() => {}
            _ => self.versions.push_back((index, self.tree.clone())),
        }
        if self.versions.len() > UNPUBLISHED_MAX {
            self.versions.pop_front();
        }
    }

    /// The content at `revision`, or the newest one if it has the root anyway.
    fn tree_at(&self, revision: u64, root: Hash) -> Option<ViewTree> {
        let known = self
            .versions
            .iter()
            .rev()
            .find(|(index, _)| *index <= revision);
        let same = || self.versions.iter().find(|(_, tree)| tree.root() == root);
        known.or_else(same).map(|(_, tree)| tree.clone())
    }

    /// Applies a published manifest; returns `None` if this node does not have the tree that it describes.
    ///
    /// # Errors
    /// Fails if the root of the manifest differs from that of the local tree.
    pub fn publish(
        &mut self,
        manifest: &tidegate_state::PublishedView,
    ) -> Result<Option<Arc<PublishedView>>, RootMismatch> {
        let Some(tree) = self.tree_at(manifest.revision, manifest.root) else {
            return Ok(None);
        };
        if tree.root() != manifest.root {
            return Err(RootMismatch {
                view_id: manifest.view_id.clone(),
                revision: manifest.revision,
                published: blake3::Hash::from(manifest.root).to_string(),
                own: blake3::Hash::from(tree.root()).to_string(),
            });
        }
        while self
            .versions
            .get(1)
            .is_some_and(|(index, _)| *index <= manifest.revision)
        {
            self.versions.pop_front();
        }
        let published = Arc::new(PublishedView {
            position: Position {
                epoch: manifest.epoch,
                revision: manifest.revision,
                root: manifest.root,
            },
            manifest: SignedManifest {
                manifest: manifest.manifest.clone(),
                signature: manifest.signature.to_vec(),
                key_id: manifest.key_id.clone(),
            },
            tree,
        });
        self.published.push_back(Arc::clone(&published));
        if self.published.len() > PUBLISHED_MAX {
            self.published.pop_front();
        }
        Ok(Some(published))
    }
}

impl Forest {
    pub fn has(&self, view_id: &str) -> bool {
        self.views.contains_key(view_id)
    }

    pub fn add(&mut self, view_id: String, view: GrownView) {
        self.views.insert(view_id, view);
    }

    pub fn remove(&mut self, view_id: &str) {
        self.views.remove(view_id);
    }

    /// Follows one change of the applied log.
    pub fn change(&mut self, revision: u64, change: &LiveChange) {
        let object = LiveObject::from(change);
        for view in self.views.values_mut() {
            view.change(revision, &object);
        }
    }

    /// Like [`GrownView::publish`]; also returns `None` for an unknown view.
    ///
    /// # Errors
    /// Fails if the root of the manifest differs from that of the local tree.
    pub fn publish(
        &mut self,
        manifest: &tidegate_state::PublishedView,
    ) -> Result<Option<Arc<PublishedView>>, RootMismatch> {
        match self.views.get_mut(&manifest.view_id) {
            Some(view) => view.publish(manifest),
            None => Ok(None),
        }
    }

    /// A published version by its root, newest first.
    pub fn published(&self, view_id: &str, root: &Hash) -> Option<Arc<PublishedView>> {
        let view = self.views.get(view_id)?;
        view.published
            .iter()
            .rev()
            .find(|version| version.position.root == *root)
            .cloned()
    }

    /// The newest published version.
    pub fn newest(&self, view_id: &str) -> Option<Arc<PublishedView>> {
        self.views.get(view_id)?.newest()
    }

    /// Names of all views.
    pub fn ids(&self) -> impl Iterator<Item = &String> {
        self.views.keys()
    }

    /// Views whose content at `index` differs from what is published, or of which nothing is in this epoch: after
    /// disaster recovery edges take nothing of an older one.
    ///
    /// Content after `index` belongs to a log entry that is being followed right now.
    pub fn unpublished(&self, index: u64, epoch: u64) -> Vec<Unpublished> {
        let content = self.views.iter().filter_map(|(view_id, view)| {
            let (_, tree) = view.versions.iter().rev().find(|(at, _)| *at <= index)?;
            let newest = view.published.back().map(|newest| newest.position);
            let published = newest.map(|position| position.root);
            let is_current =
                newest.is_some_and(|newest| newest.epoch == epoch && newest.root == tree.root());
            (!is_current).then(|| Unpublished {
                view_id: view_id.clone(),
                tree: tree.clone(),
                previous_root: published.unwrap_or(tidegate_view::EMPTY_ROOT),
            })
        });
        content.collect()
    }
}

#[cfg(test)]
#[path = "forest_tests.rs"]
mod tests;
