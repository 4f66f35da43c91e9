//! What the log says every view must be, gathered from all nodes and computed without their trees.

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
    /// What a thief has signed: edges cannot know.
    forged: Mutex<Vec<Position>>,
}

impl fmt::Debug for Model {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Model").finish_non_exhaustive()
    }
}

impl Model {
    /// Knows nothing yet.
    #[must_use]
    pub fn new(verdict: Arc<Verdict>) -> Self {
        Self {
            verdict,
            objects: Mutex::default(),
            forged: Mutex::default(),
        }
    }

    /// From now on, edges may run this although no log says so.
    pub fn forged(&self, position: Position) {
        self.forged.lock().push(position);
    }

    fn is_forged(&self, position: &Position) -> bool {
        self.forged.lock().contains(position)
    }

    /// Learns from one change that a node applied.
    pub fn changed(&self, event: &Event) {
        if let Some(change) = &event.live {
            let content = change.object_hash.map(|hash| (hash, change.object_len));
            self.learn(&change.kind, &change.id, event.revision, content);
        }
    }

    /// Learns from a state that a node found when it started or was given as a whole.
    pub fn restored(&self, snapshot: &StateView) {
        let index = snapshot.applied().expect("memory can be read");
        let index = index.map_or(0, |mark| mark.index);
        let mut gone = self.live_at(index);
        let mut after: Option<String> = None;
        loop {
            let page = query::live_objects(snapshot, ENVIRONMENT, after.as_deref(), 100);
            let page = page.expect("memory can be read");
            for object in &page.items {
                let hash = query::hash_of(&object.record.object_hash).expect("a hash has 32 bytes");
                let content = Some((hash, object.record.object_len));
                self.learn(&object.kind, &object.id, object.revision, content);
                gone.remove(&(object.kind.clone(), object.id.clone()));
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        // Nobody published anything between their removal and this state.
        for (kind, id) in gone {
            self.learn(&kind, &id, index, None);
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

    fn learn(&self, kind: &str, id: &str, revision: u64, content: Content) {
        let mut objects = self.objects.lock();
        let versions = objects.entry((kind.to_owned(), id.to_owned())).or_default();
        let known = *versions.entry(revision).or_insert(content);
        if known != content {
            let what = format!("nodes applied {kind} {id} differently at revision {revision}");
            self.verdict.violated(what);
        }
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
                "edge {edge} runs something else than the log says at revision {}",
                position.revision
            );
            self.verdict.violated(what);
        }
    }
}
