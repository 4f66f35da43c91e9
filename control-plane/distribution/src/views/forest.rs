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
mod tests {
    use tidegate_view::EMPTY_ROOT;

    use super::*;

    fn record(inclusions: &[&str]) -> ViewRecord {
        ViewRecord {
            view_id: "DEFAULT/v".to_owned(),
            environment: "DEFAULT".to_owned(),
            inclusions: inclusions.iter().map(|&tag| tag.to_owned()).collect(),
            exclusions: Vec::new(),
        }
    }

    fn forest(inclusions: &[&str], index: u64) -> Forest {
        let mut forest = Forest::default();
        forest.add(
            "DEFAULT/v".to_owned(),
            GrownView::new(&record(inclusions), index).unwrap(),
        );
        forest
    }

    fn put(id: &str, content: u8, tags: &[&str]) -> LiveChange {
        LiveChange {
            environment: "DEFAULT".to_owned(),
            kind: "api".to_owned(),
            id: id.to_owned(),
            object_hash: Some([content; 32]),
            object_len: 10,
            tags: tags.iter().map(|&tag| tag.to_owned()).collect(),
            plan_tags: vec![Vec::new()],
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

    fn root_at(forest: &Forest, index: u64) -> Hash {
        forest.unpublished(index, 1)[0].tree.root()
    }

    #[test]
    fn a_fresh_view_is_published_even_when_it_is_empty() {
        let mut forest = forest(&[], 5);
        assert_eq!(root_at(&forest, 5), EMPTY_ROOT);
        forest.publish(&manifest(5, EMPTY_ROOT)).unwrap().unwrap();
        assert!(forest.unpublished(5, 1).is_empty());
    }

    #[test]
    fn a_view_grown_from_a_state_ahead_of_the_events_is_published_once_they_are_there() {
        let forest = forest(&[], 7);
        assert!(forest.unpublished(6, 1).is_empty());
        assert_eq!(root_at(&forest, 7), EMPTY_ROOT);
    }

    #[test]
    fn tags_decide_and_a_change_of_tags_takes_an_object_out() {
        let mut forest = forest(&["a"], 1);
        forest.change(2, &put("api", 1, &["b"]));
        assert_eq!(root_at(&forest, 2), EMPTY_ROOT);
        forest.change(3, &put("api", 1, &["a"]));
        assert_ne!(root_at(&forest, 3), EMPTY_ROOT);
        forest.change(4, &put("api", 1, &["b"]));
        assert_eq!(root_at(&forest, 4), EMPTY_ROOT);
    }

    #[test]
    fn a_view_is_filled_a_part_at_a_time_and_is_the_one_that_followed() {
        let (mut followed, mut filled) = (
            GrownView::new(&record(&["a"]), 1).unwrap(),
            GrownView::new(&record(&["a"]), 9).unwrap(),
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
    fn a_manifest_is_compared_with_the_content_of_its_revision() {
        let mut forest = forest(&[], 1);
        forest.change(2, &put("one", 1, &[]));
        let root = root_at(&forest, 2);
        forest.change(3, &put("two", 2, &[]));
        let published = forest.publish(&manifest(2, root)).unwrap().unwrap();
        assert_eq!(published.tree.len(), 1);
        assert_eq!(
            forest.unpublished(3, 1)[0].previous_root,
            root,
            "the later change still waits"
        );
    }

    #[test]
    fn another_root_than_the_own_one_is_a_mismatch() {
        let mut forest = forest(&[], 1);
        forest.change(2, &put("one", 1, &[]));
        assert!(forest.publish(&manifest(2, [9; 32])).is_err());
    }

    #[test]
    fn content_of_an_entry_being_followed_is_not_published_under_the_entry_before() {
        let mut forest = forest(&[], 1);
        forest.change(2, &put("one", 1, &[]));
        let before = root_at(&forest, 2);
        forest.change(3, &put("two", 2, &[]));
        assert_eq!(root_at(&forest, 2), before);
        assert_ne!(root_at(&forest, 3), before);
    }

    #[test]
    fn changes_that_a_snapshot_already_held_are_skipped() {
        let mut forest = forest(&[], 10);
        forest.change(9, &put("old", 1, &[]));
        assert_eq!(root_at(&forest, 10), EMPTY_ROOT);
    }

    #[test]
    fn a_manifest_from_before_the_snapshot_is_taken_when_the_content_is_the_same() {
        let mut forest = forest(&[], 10);
        assert!(forest.publish(&manifest(8, EMPTY_ROOT)).unwrap().is_some());
        assert!(
            forest.publish(&manifest(9, [7; 32])).unwrap().is_none(),
            "unknown, not wrong"
        );
    }

    #[test]
    fn only_the_newest_published_versions_are_kept() {
        let mut forest = forest(&[], 1);
        let mut roots = Vec::new();
        for index in 2..2 + PUBLISHED_MAX as u64 + 3 {
            forest.change(index, &put("api", u8::try_from(index).unwrap(), &[]));
            let root = root_at(&forest, index);
            forest.publish(&manifest(index, root)).unwrap().unwrap();
            roots.push(root);
        }
        assert!(forest.published("DEFAULT/v", &roots[0]).is_none());
        assert!(
            forest
                .published("DEFAULT/v", roots.last().unwrap())
                .is_some()
        );
    }

    #[test]
    fn what_belongs_to_the_environment_is_in_every_view() {
        let mut forest = forest(&["eu"], 1);
        let before = root_at(&forest, 1);
        let shared = LiveChange {
            kind: "dictionary".to_owned(),
            plan_tags: Vec::new(),
            is_everywhere: true,
            ..put("d", 1, &[])
        };
        forest.change(2, &shared);
        assert_ne!(root_at(&forest, 2), before);
        let gone = LiveChange {
            object_hash: None,
            ..shared
        };
        forest.change(3, &gone);
        assert_eq!(root_at(&forest, 3), before);
    }

    #[test]
    fn a_new_epoch_publishes_what_has_not_changed() {
        let mut forest = forest(&[], 5);
        forest.publish(&manifest(5, EMPTY_ROOT)).unwrap().unwrap();
        assert!(forest.unpublished(6, 1).is_empty());
        assert_eq!(forest.unpublished(6, 2).len(), 1);
    }
}
