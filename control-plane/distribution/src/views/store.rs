//! The view trees of this node, and the channels that announce their published versions.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tidegate_consensus::Consensus;
use tidegate_control_auth::keys::SigningKeys;
use tidegate_state::LiveChange;
use tidegate_storage::StateDb;
use tidegate_sync::node::{Delta, ObjectChange, PublishedView, Wanted};
use tidegate_telemetry::tasks::Tasks;
use tidegate_view::{EMPTY_ROOT, Hash, ViewTree};
use tokio::sync::watch;

use super::{
    deltas::{self, DeltaKey, Deltas},
    follow,
    forest::{Forest, GrownView, RootMismatch, Unpublished},
    publisher,
};

/// Newest published version of one view.
pub(crate) type Newest = watch::Receiver<Option<Arc<PublishedView>>>;

/// All views of this node.
#[derive(Debug)]
pub struct Views {
    state: StateDb,
    inner: Mutex<Inner>,
    deltas: Deltas,
    grown: watch::Sender<u64>,
    keysets: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Inner {
    forest: Forest,
    /// One channel per view that anyone asked about.
    newest: HashMap<String, watch::Sender<Option<Arc<PublishedView>>>>,
}

impl Views {
    /// Grows the views of this node and publishes while it is the leader.
    pub fn start(consensus: Consensus, keys: Arc<SigningKeys>, tasks: &Tasks) -> Arc<Self> {
        // Subscribed before the first snapshot is read, so that no change falls in between.
        let events = consensus.events();
        let views = Arc::new(Self {
            state: consensus.state(),
            inner: Mutex::default(),
            deltas: Deltas::default(),
            grown: watch::Sender::new(0),
            keysets: watch::Sender::new(0),
        });
        tasks.spawn(
            "views follow",
            follow::run(Arc::clone(&views), consensus.clone(), events),
        );
        tasks.spawn(
            "views publish",
            publisher::run(Arc::clone(&views), consensus, keys),
        );
        views
    }

    /// Watches the newest published version of a view until the view is removed; `None` if it is not here.
    pub(crate) fn watch(&self, view_id: &str) -> Option<Newest> {
        let mut inner = self.inner.lock();
        if !inner.forest.has(view_id) {
            return None;
        }
        let newest = inner.forest.newest(view_id);
        let newest = inner
            .newest
            .entry(view_id.to_owned())
            .or_insert_with(|| watch::Sender::new(newest));
        Some(newest.subscribe())
    }

    /// Names of all views that have grown here.
    pub(crate) fn ids(&self) -> Vec<String> {
        self.inner.lock().forest.ids().cloned().collect()
    }

    /// True once the view is registered and grown here.
    pub(crate) fn has(&self, view_id: &str) -> bool {
        self.inner.lock().forest.has(view_id)
    }

    /// Log index up to which all views hold everything.
    pub(crate) fn index(&self) -> u64 {
        *self.grown.borrow()
    }

    /// Wakes at every step of the log.
    pub(crate) fn grown(&self) -> watch::Receiver<u64> {
        self.grown.subscribe()
    }

    /// Wakes when a keyset was added.
    pub(crate) fn keysets(&self) -> watch::Receiver<u64> {
        self.keysets.subscribe()
    }

    /// The changes from a root to a published version; `None` when the root is not kept, or when they are too many.
    pub(crate) async fn delta(
        &self,
        view_id: &str,
        from: Hash,
        target: Arc<PublishedView>,
    ) -> Option<Arc<Delta>> {
        let key = DeltaKey {
            view_id: view_id.to_owned(),
            from,
            to: target.position.root,
            epoch: target.position.epoch,
            revision: target.position.revision,
        };
        if let Some(ready) = self.deltas.ready(&key) {
            return Some(ready);
        }
        let base = if from == EMPTY_ROOT {
            ViewTree::new()
        } else {
            self.inner
                .lock()
                .forest
                .published(view_id, &from)?
                .tree
                .clone()
        };
        let state = self.state.clone();
        // One moment of the state: what is there at first stays until the last object is read.
        let make = move || deltas::make(&state.snapshot(), &base, target);
        self.deltas.get(key, make).await
    }

    /// Objects of a published version; `None` when a newer one replaced some.
    pub(crate) async fn objects(&self, wanted: Vec<Wanted>) -> Option<Vec<ObjectChange>> {
        let state = self.state.clone();
        let read = tokio::task::spawn_blocking(move || deltas::read_objects(&state, wanted)).await;
        match read {
            Ok(Ok(objects)) => objects,
            Ok(Err(error)) => {
                tracing::error!(%error, "objects of a view cannot be read");
                None
            }
            Err(_panic) => None,
        }
    }

    pub(super) fn unpublished(&self, epoch: u64) -> (u64, Vec<Unpublished>) {
        // Before the lock: whoever waits for a view looks for it while holding the index.
        let index = self.index();
        let inner = self.inner.lock();
        (index, inner.forest.unpublished(index, epoch))
    }

    pub(super) fn replace(&self, index: u64, forest: Forest) {
        // The log may have brought some that nobody was told of, and views that they are needed for.
        self.keyset_added();
        let mut inner = self.inner.lock();
        inner.forest = forest;
        let Inner { forest, newest } = &mut *inner;
        newest.retain(|view_id, _| forest.has(view_id));
        for (view_id, sender) in newest.iter() {
            sender.send_replace(forest.newest(view_id));
        }
        drop(inner);
        self.deltas.forget_kept();
        self.grown.send_replace(index);
    }

    pub(super) fn advanced(&self, index: u64) {
        self.grown.send_replace(index);
    }

    pub(super) fn keyset_added(&self) {
        self.keysets.send_modify(|count| *count += 1);
    }

    pub(super) fn change(&self, revision: u64, change: &LiveChange) {
        self.inner.lock().forest.change(revision, change);
    }

    pub(super) fn add(&self, view_id: String, view: GrownView) {
        self.inner.lock().forest.add(view_id, view);
        // Whoever waits for the view, and the publisher, look again.
        self.grown.send_modify(|_same| {});
    }

    /// Streams that follow the view end; their edges come back and register it anew.
    pub(super) fn remove(&self, view_id: &str) {
        let mut inner = self.inner.lock();
        inner.forest.remove(view_id);
        inner.newest.remove(view_id);
        drop(inner);
        self.deltas.forget_kept();
    }

    pub(super) fn publish(
        &self,
        manifest: &tidegate_state::PublishedView,
    ) -> Result<(), RootMismatch> {
        let mut inner = self.inner.lock();
        let Some(published) = inner.forest.publish(manifest)? else {
            return Ok(());
        };
        // Channels nobody listens to any more are dropped here, where views change.
        inner.newest.retain(|_, sender| sender.receiver_count() > 0);
        let newest = inner.newest.get(&manifest.view_id).cloned();
        // This wakes thousands of streams, which all need the lock.
        drop(inner);
        if let Some(newest) = newest {
            newest.send_replace(Some(published));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_follows_views_that_are_grown_anew_looks_for_keysets_first() {
        let directory = tempfile::tempdir().unwrap();
        let views = Views {
            state: StateDb::open(directory.path()).unwrap(),
            inner: Mutex::default(),
            deltas: Deltas::default(),
            grown: watch::Sender::new(0),
            keysets: watch::Sender::new(0),
        };
        let keysets = views.keysets();
        views.replace(7, Forest::default());
        assert!(keysets.has_changed().unwrap());
        assert_eq!(views.index(), 7);
    }
}
