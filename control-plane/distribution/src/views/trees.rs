//! One tree per registered view, built from the applied log. Does no I/O and reads no clock.
//!
//! A manifest describes the content at a log index (its revision), but appears later in the log,
//! when the tree may have changed again. So each view retains its trees since the last published
//! one, and compares the published root with the tree at that index.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use tidegate_model::{
    TagError, TagSelector,
    gateway::{GATEWAY_KIND, ROUTE_KIND},
};
use tidegate_state::{EnvironmentId, LiveChange, ViewRecord};
use tidegate_sync::{edge::Position, node::PublishedView};
use tidegate_view::{Hash, Manifest, SignedManifest, ViewTree};

use super::live_object::LiveObject;

/// Published versions retained per view. An edge that has one of them gets a plain delta.
pub(super) const PUBLISHED_MAX: usize = 64;
/// Maximum trees retained since the last published one. A leader publishes five times per second,
/// so only a cluster that cannot publish reaches this; an older manifest is then accepted if a
/// retained tree has its root.
const UNPUBLISHED_MAX: usize = 4096;

/// A published root differs from that of this node's own tree, so one of them is corrupt.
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

/// Returns whether a kind of object is that of gateways or of routes.
pub(super) fn is_routing(kind: &str) -> bool {
    [GATEWAY_KIND, ROUTE_KIND].contains(&kind)
}

/// All views of this node.
#[derive(Debug, Default)]
pub struct ViewTrees {
    views: BTreeMap<String, TrackedView>,
}

#[derive(Debug)]
pub struct TrackedView {
    environment: EnvironmentId,
    selector: TagSelector,
    tree: ViewTree,
    /// Log index of the state that the view was built from. It already includes older changes.
    built_at: u64,
    /// Content at each index since the last published one; never empty.
    versions: VecDeque<(u64, ViewTree)>,
    published: VecDeque<Arc<PublishedView>>,
    /// That of the latest published manifest.
    session_key_version: u32,
}

impl TrackedView {
    /// Creates an empty view at `index`. Add the objects live at that index with [`TrackedView::fill`].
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
            selector: TagSelector::parse(&tags)?.untagged_only(record.is_untagged_only),
            versions: VecDeque::from([(index, tree.clone())]),
            tree,
            built_at: index,
            published: VecDeque::new(),
            session_key_version: 0,
        })
    }

    /// Returns the log index of the state that the view was built from.
    pub(super) fn built_at(&self) -> u64 {
        self.built_at
    }

    /// Returns the root of the latest content, published or not.
    pub fn root(&self) -> Hash {
        self.tree.root()
    }

    /// Returns the latest published version.
    pub fn newest(&self) -> Option<Arc<PublishedView>> {
        self.published.back().cloned()
    }

    /// Applies one change from the log, unless the view was built from a state that includes it.
    pub fn change(&mut self, revision: u64, object: &LiveObject<'_>) {
        if self.environment != *object.environment || revision <= self.built_at {
            return;
        }
        if self.put(object) || self.tree.remove(object.kind, object.id) {
            self.record_version(revision);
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
        self.versions.push_back((self.built_at, self.tree.clone()));
    }

    /// Inserts an object into the tree; returns false if it does not belong to the view.
    fn put(&mut self, object: &LiveObject<'_>) -> bool {
        let is_entitled = || {
            if is_routing(object.kind) {
                // An edge with `*` gets every API, but must not open the ports of every cluster or get its keys.
                !self.selector.inclusions().is_disjoint(&object.tags)
            } else {
                object.is_everywhere || self.selector.entitles(&object.tags, &object.plan_tags)
            }
        };
        let Some(hash) = object.object_hash.filter(|_| is_entitled()) else {
            return false;
        };
        self.tree
            .insert(object.kind, object.id, hash, object.object_len);
        true
    }

    fn record_version(&mut self, index: u64) {
        match self.versions.back_mut() {
            Some((newest, tree)) if *newest >= index => *tree = self.tree.clone(),
            Some((_, tree)) if tree.root() == self.tree.root() => {}
            _ => self.versions.push_back((index, self.tree.clone())),
        }
        if self.versions.len() > UNPUBLISHED_MAX {
            self.versions.pop_front();
        }
    }

    /// Returns the tree at `revision`, or else any retained tree with `root`.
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
        self.session_key_version =
            Manifest::decode(&manifest.manifest).map_or(0, |decoded| decoded.session_key_version);
        self.published.push_back(Arc::clone(&published));
        if self.published.len() > PUBLISHED_MAX {
            self.published.pop_front();
        }
        Ok(Some(published))
    }
}

impl ViewTrees {
    pub fn has(&self, view_id: &str) -> bool {
        self.views.contains_key(view_id)
    }

    pub fn add(&mut self, view_id: String, view: TrackedView) {
        self.views.insert(view_id, view);
    }

    pub fn remove(&mut self, view_id: &str) {
        self.views.remove(view_id);
    }

    /// Applies one change from the log.
    pub fn change(&mut self, revision: u64, change: &LiveChange) {
        let object = LiveObject::from(change);
        for view in self.views.values_mut() {
            view.change(revision, &object);
        }
    }

    /// Like [`TrackedView::publish`]; also returns `None` for an unknown view.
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

    /// Finds the latest published version with `root`.
    pub fn published(&self, view_id: &str, root: &Hash) -> Option<Arc<PublishedView>> {
        let view = self.views.get(view_id)?;
        view.published
            .iter()
            .rev()
            .find(|version| version.position.root == *root)
            .cloned()
    }

    /// Returns the latest published version.
    pub fn newest(&self, view_id: &str) -> Option<Arc<PublishedView>> {
        self.views.get(view_id)?.newest()
    }

    /// Returns the root of each view's newest content, which may not be published yet.
    pub(super) fn roots(&self) -> impl Iterator<Item = (String, Hash)> {
        self.views
            .iter()
            .map(|(view_id, view)| (view_id.clone(), view.tree.root()))
    }

    /// Returns the IDs of all views.
    pub fn ids(&self) -> impl Iterator<Item = &String> {
        self.views.keys()
    }

    /// Returns the views whose content at `index` is not published in `epoch` with this session key. After
    /// disaster recovery, edges accept nothing from an older epoch.
    ///
    /// Content after `index` belongs to a log entry that is still being applied.
    pub fn unpublished(
        &self,
        index: u64,
        epoch: u64,
        session_key_version: u32,
    ) -> Vec<Unpublished> {
        let content = self.views.iter().filter_map(|(view_id, view)| {
            let (_, tree) = view.versions.iter().rev().find(|(at, _)| *at <= index)?;
            let newest = view.published.back().map(|newest| newest.position);
            let published = newest.map(|position| position.root);
            let is_current = newest
                .is_some_and(|newest| newest.epoch == epoch && newest.root == tree.root())
                && view.session_key_version == session_key_version;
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
mod tests {
    use tidegate_state::TagSet;
    use tidegate_view::EMPTY_ROOT;

    use super::*;

    fn record(inclusions: &[&str]) -> ViewRecord {
        ViewRecord {
            view_id: "DEFAULT/v".to_owned(),
            environment: "DEFAULT".into(),
            inclusions: inclusions.iter().map(|&tag| tag.to_owned()).collect(),
            ..ViewRecord::default()
        }
    }

    fn trees(inclusions: &[&str], index: u64) -> ViewTrees {
        let mut trees = ViewTrees::default();
        trees.add(
            "DEFAULT/v".to_owned(),
            TrackedView::new(&record(inclusions), index).unwrap(),
        );
        trees
    }

    fn put(id: &str, content: u8, tags: &[&str]) -> LiveChange {
        LiveChange {
            environment: "DEFAULT".into(),
            kind: "api".to_owned(),
            id: id.to_owned(),
            object_hash: Some([content; 32]),
            object_len: 10,
            tags: tags.iter().map(|&tag| tag.to_owned()).collect(),
            plan_tags: vec![TagSet::default()],
            is_everywhere: false,
        }
    }

    fn manifest(revision: u64, root: Hash) -> tidegate_state::PublishedView {
        tidegate_state::PublishedView {
            view_id: "DEFAULT/v".to_owned(),
            epoch: 1,
            revision,
            root,
            manifest: bytes::Bytes::new(),
            signature: bytes::Bytes::new(),
            key_id: String::new(),
        }
    }

    fn root_at(trees: &ViewTrees, index: u64) -> Hash {
        trees.unpublished(index, 1, 0)[0].tree.root()
    }

    #[test]
    fn publishes_new_empty_view() {
        let mut trees = trees(&[], 5);
        assert_eq!(root_at(&trees, 5), EMPTY_ROOT);
        trees.publish(&manifest(5, EMPTY_ROOT)).unwrap().unwrap();
        assert!(trees.unpublished(5, 1, 0).is_empty());
        assert_eq!(
            trees.unpublished(5, 1, 1).len(),
            1,
            "with another session key"
        );
    }

    #[test]
    fn view_ahead_of_events_waits_for_them() {
        let trees = trees(&[], 7);
        assert!(trees.unpublished(6, 1, 0).is_empty());
        assert_eq!(root_at(&trees, 7), EMPTY_ROOT);
    }

    #[test]
    fn tag_change_removes_object() {
        let mut trees = trees(&["a"], 1);
        trees.change(2, &put("api", 1, &["b"]));
        assert_eq!(root_at(&trees, 2), EMPTY_ROOT);
        trees.change(3, &put("api", 1, &["a"]));
        assert_ne!(root_at(&trees, 3), EMPTY_ROOT);
        trees.change(4, &put("api", 1, &["b"]));
        assert_eq!(root_at(&trees, 4), EMPTY_ROOT);
    }

    #[test]
    fn gateways_and_routes_are_only_in_views_that_name_their_tag() {
        for kind in [GATEWAY_KIND, ROUTE_KIND] {
            for (tags, has_it) in [
                (&["EU", "us"][..], true),
                (&["us"][..], false),
                (&[][..], false),
            ] {
                let mut trees = trees(tags, 1);
                let change = LiveChange {
                    kind: kind.to_owned(),
                    ..put("eu.main", 1, &["eu"])
                };
                trees.change(2, &change);
                assert_eq!(root_at(&trees, 2) != EMPTY_ROOT, has_it, "{kind} {tags:?}");
            }
        }
    }

    #[test]
    fn an_untagged_view_has_nothing_with_tags() {
        let record = ViewRecord {
            is_untagged_only: true,
            ..record(&[])
        };
        for kind in ["api", "subscription", "certificate"] {
            for tags in [&["internal"][..], &[][..]] {
                let mut view = TrackedView::new(&record, 1).unwrap();
                let mut change = put("one", 1, tags);
                kind.clone_into(&mut change.kind);
                view.change(2, &LiveObject::from(&change));
                assert_eq!(view.root() != EMPTY_ROOT, tags.is_empty(), "{kind}");
            }
        }
    }

    #[test]
    fn required_tags_keep_an_object_from_views_with_only_some() {
        for (tags, has_it) in [(["public", "eu"], false), (["internal", "eu"], true)] {
            let mut trees = trees(&tags, 1);
            let mut change = put("one", 1, &["internal", "eu"]);
            change.plan_tags[0].required = change.tags.clone();
            trees.change(2, &change);
            assert_eq!(root_at(&trees, 2) != EMPTY_ROOT, has_it, "{tags:?}");
        }
    }

    #[test]
    fn filled_view_equals_followed_view() {
        let (mut followed, mut filled) = (
            TrackedView::new(&record(&["a"]), 1).unwrap(),
            TrackedView::new(&record(&["a"]), 9).unwrap(),
        );
        let changes = [
            put("one", 1, &["a"]),
            put("two", 2, &["b"]),
            put("three", 3, &["a", "b"]),
        ];
        for (revision, change) in (2..).zip(&changes) {
            followed.change(revision, &change.into());
        }
        let objects = changes.each_ref().map(LiveObject::from);
        for part in objects.chunks(2) {
            filled.fill(part);
        }
        assert_eq!(filled.root(), followed.root());
        let versions: Vec<_> = filled.versions.iter().map(|(index, _)| *index).collect();
        assert_eq!(versions, [9]);
    }

    #[test]
    fn manifest_is_checked_at_its_revision() {
        let mut trees = trees(&[], 1);
        trees.change(2, &put("one", 1, &[]));
        let root = root_at(&trees, 2);
        trees.change(3, &put("two", 2, &[]));
        let published = trees.publish(&manifest(2, root)).unwrap().unwrap();
        assert_eq!(published.tree.len(), 1);
        assert_eq!(
            trees.unpublished(3, 1, 0)[0].previous_root,
            root,
            "the later change still waits"
        );
    }

    #[test]
    fn detects_root_mismatch() {
        let mut trees = trees(&[], 1);
        trees.change(2, &put("one", 1, &[]));
        assert!(trees.publish(&manifest(2, [9; 32])).is_err());
    }

    #[test]
    fn partial_entry_is_not_published() {
        let mut trees = trees(&[], 1);
        trees.change(2, &put("one", 1, &[]));
        let before = root_at(&trees, 2);
        trees.change(3, &put("two", 2, &[]));
        assert_eq!(root_at(&trees, 2), before);
        assert_ne!(root_at(&trees, 3), before);
    }

    #[test]
    fn skips_changes_already_in_snapshot() {
        let mut trees = trees(&[], 10);
        trees.change(9, &put("old", 1, &[]));
        assert_eq!(root_at(&trees, 10), EMPTY_ROOT);
    }

    #[test]
    fn accepts_older_manifest_with_same_content() {
        let mut trees = trees(&[], 10);
        assert!(trees.publish(&manifest(8, EMPTY_ROOT)).unwrap().is_some());
        assert!(
            trees.publish(&manifest(9, [7; 32])).unwrap().is_none(),
            "unknown, not wrong"
        );
    }

    #[test]
    fn retains_only_latest_versions() {
        let mut trees = trees(&[], 1);
        let mut roots = Vec::new();
        for index in 2..2 + PUBLISHED_MAX as u64 + 3 {
            trees.change(index, &put("api", u8::try_from(index).unwrap(), &[]));
            let root = root_at(&trees, index);
            trees.publish(&manifest(index, root)).unwrap().unwrap();
            roots.push(root);
        }
        assert!(trees.published("DEFAULT/v", &roots[0]).is_none());
        assert!(
            trees
                .published("DEFAULT/v", roots.last().unwrap())
                .is_some()
        );
    }

    #[test]
    fn environment_objects_are_in_every_view() {
        let mut trees = trees(&["eu"], 1);
        let before = root_at(&trees, 1);
        let shared = LiveChange {
            kind: "dictionary".to_owned(),
            plan_tags: Vec::new(),
            is_everywhere: true,
            ..put("d", 1, &[])
        };
        trees.change(2, &shared);
        assert_ne!(root_at(&trees, 2), before);
        let gone = LiveChange {
            object_hash: None,
            ..shared
        };
        trees.change(3, &gone);
        assert_eq!(root_at(&trees, 3), before);
    }

    #[test]
    fn new_epoch_republishes_unchanged_views() {
        let mut trees = trees(&[], 5);
        trees.publish(&manifest(5, EMPTY_ROOT)).unwrap().unwrap();
        assert!(trees.unpublished(6, 1, 0).is_empty());
        assert_eq!(trees.unpublished(6, 2, 0).len(), 1);
    }
}
