//! Reference model of the views, built from the changes that all nodes applied and independent of
//! their trees.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use parking_lot::Mutex;
use tidegate_consensus::StateView;
use tidegate_state::{Event, query};
use tidegate_sync::edge::Position;
use tidegate_view::{Hash, VerifiedView, ViewTree};

use crate::{network::Address, world::Verdict};

/// Environment of all simulated objects.
pub const ENVIRONMENT: &str = "DEFAULT";

type Content = Option<(Hash, u64)>;

/// Every object that edges get, with its content at every revision.
pub struct Model {
    verdict: Arc<Verdict>,
    objects: Mutex<BTreeMap<(String, String), BTreeMap<u64, Content>>>,
    /// Positions signed with a stolen key, which edges cannot detect.
    forged: Mutex<Vec<Position>>,
}

impl fmt::Debug for Model {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Model").finish_non_exhaustive()
    }
}

impl Model {
    /// Creates an empty model.
    #[must_use]
    pub fn new(verdict: Arc<Verdict>) -> Self {
        Self {
            verdict,
            objects: Mutex::default(),
            forged: Mutex::default(),
        }
    }

    /// Allows edges to run this position although it is not in the log.
    pub fn forged(&self, position: Position) {
        self.forged.lock().push(position);
    }

    fn is_forged(&self, position: &Position) -> bool {
        self.forged.lock().contains(position)
    }

    /// Records a change that a node applied.
    pub fn changed(&self, event: &Event) {
        if let Some(change) = &event.live {
            let content = change.object_hash.map(|hash| (hash, change.object_len));
            self.record(&change.kind, &change.id, event.revision, content);
        }
    }

    /// Records a state that a node loaded at startup or installed from a snapshot.
    pub fn restored(&self, snapshot: &StateView) {
        let index = snapshot.applied().expect("in-memory reads cannot fail");
        let index = index.map_or(0, |mark| mark.index);
        let mut removed = self.live_at(index);
        let mut after: Option<String> = None;
        loop {
            let page = query::live_objects(snapshot, &ENVIRONMENT.into(), after.as_deref(), 100);
            let page = page.expect("in-memory reads cannot fail");
            for object in &page.items {
                let hash = query::hash_of(&object.record.object_hash).expect("a hash has 32 bytes");
                let content = Some((hash, object.record.object_len));
                self.record(&object.kind, &object.id, object.revision, content);
                removed.remove(&(object.kind.clone(), object.id.clone()));
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        // Nothing was published between their removal and this state.
        for (kind, id) in removed {
            self.record(&kind, &id, index, None);
        }
    }

    fn live_at(&self, revision: u64) -> BTreeSet<(String, String)> {
        let objects = self.objects.lock();
        let live = objects.iter().filter(|(_, versions)| {
            let newest = versions.range(..=revision).next_back();
            newest.is_some_and(|(_, content)| content.is_some())
        });
        live.map(|(key, _)| key.clone()).collect()
    }

    fn record(&self, kind: &str, id: &str, revision: u64, content: Content) {
        let mut objects = self.objects.lock();
        let versions = objects.entry((kind.to_owned(), id.to_owned())).or_default();
        let recorded = *versions.entry(revision).or_insert(content);
        if recorded != content {
            let what = format!("nodes applied {kind} {id} differently at revision {revision}");
            self.verdict.violated(what);
        }
    }

    /// The hash of an object, if it was live at `revision`.
    pub(super) fn hash_at(&self, kind: &str, id: &str, revision: u64) -> Option<Hash> {
        let objects = self.objects.lock();
        let versions = objects.get(&(kind.to_owned(), id.to_owned()))?;
        let (_, content) = versions.range(..=revision).next_back()?;
        content.map(|(hash, _)| hash)
    }

    /// The root of everything that was live at `revision`.
    #[must_use]
    pub fn root_at(&self, revision: u64) -> Hash {
        let mut tree = ViewTree::new();
        for ((kind, id), versions) in &*self.objects.lock() {
            let newest = versions.range(..=revision).next_back();
            if let Some((_, Some((hash, length)))) = newest {
                tree.insert(kind, id, *hash, *length);
            }
        }
        tree.root()
    }

    /// Checks what an edge runs from now on against what it ran before.
    pub fn activated(&self, edge: Address, before: Option<Position>, view: &VerifiedView) {
        let position = view.manifest().position();
        if let Some(before) = before
            && position.is_before(&before)
        {
            let what = format!(
                "edge {edge} went from revision {} back to {}",
                before.revision, position.revision
            );
            self.verdict.violated(what);
        }
        if view.tree().root() != self.root_at(position.revision) && !self.is_forged(&position) {
            let what = format!(
                "edge {edge} runs a view that differs from the log at revision {}",
                position.revision
            );
            self.verdict.violated(what);
        }
    }
}
