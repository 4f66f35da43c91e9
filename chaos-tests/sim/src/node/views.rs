//! The signed views of a simulated node.
//!
//! Trees, versions and deltas are those of the control plane. The threads and randomness that drive them there are
//! replaced here by deterministic code.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_consensus::{AppliedBatch, Consensus, StateDb, StateView};
use tidegate_control_distribution::views::{
    deltas,
    live_object::LiveObject,
    trees::{TrackedView, Unpublished, ViewTrees},
};
use tidegate_state::{Event, ResourceKind, Txn, ViewRecord, op::PublishView, query};
use tidegate_sync::{
    node::{Delta, PublishedView, RequestedObject},
    object_change::ObjectChange,
};
use tidegate_view::{EMPTY_ROOT, FORMAT, Hash, Manifest, SignedManifest, Signer as _, ViewTree};
use tokio::{
    sync::{
        broadcast::{
            Receiver,
            error::{RecvError, TryRecvError},
        },
        watch,
    },
    time::{sleep, timeout},
};

use crate::{
    check::model::Model, injected_bug::InjectedBug, scheduler::Host, trace::note,
    trust::TRUST_DOMAIN, world::World,
};

/// The view of every simulated edge.
pub const VIEW: &str = "DEFAULT/";

/// Page size for state reads; small, to exercise pagination.
const PAGE: usize = 7;
/// Debounce delay before a change is published.
const DEBOUNCE: Duration = Duration::from_millis(20);
/// How often a leader polls for unpublished changes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// All views of one node.
#[derive(Debug)]
pub struct Views {
    state: StateDb,
    trees: Mutex<ViewTrees>,
    applied: watch::Sender<u64>,
    published: watch::Sender<u64>,
    /// Applied batches that the model has not seen yet.
    model_events: Mutex<Receiver<Arc<AppliedBatch>>>,
}

impl Views {
    pub(super) fn start(world: &World, host: &Host, consensus: Consensus) -> Arc<Self> {
        // Subscribed before the first snapshot is read, so that no change falls in between.
        let events = consensus.events();
        let model_events = Mutex::new(consensus.events());
        world.model.restored(&consensus.state().snapshot());
        let views = Arc::new(Self {
            state: consensus.state(),
            trees: Mutex::default(),
            applied: watch::Sender::new(0),
            published: watch::Sender::new(0),
            model_events,
        });
        let following = follow(world.clone(), Arc::clone(&views), events);
        host.run(following);
        host.run(publish(world.clone(), Arc::clone(&views), consensus));
        views
    }

    /// The newest published version.
    #[must_use]
    pub fn newest(&self) -> Option<Arc<PublishedView>> {
        self.trees.lock().newest(VIEW)
    }

    /// Wakes when a version was published.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.published.subscribe()
    }

    /// Follows [`Views::index`].
    #[must_use]
    pub fn watch_index(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Log index up to which the views hold everything.
    #[must_use]
    pub fn index(&self) -> u64 {
        *self.applied.borrow()
    }

    pub(super) fn delta(&self, from: Hash, target: Arc<PublishedView>) -> Option<Arc<Delta>> {
        let base = if from == EMPTY_ROOT {
            ViewTree::new()
        } else {
            self.trees.lock().published(VIEW, &from)?.tree.clone()
        };
        let made =
            deltas::compute(&self.state, &base, target).expect("in-memory reads cannot fail");
        made.map(Arc::new)
    }

    pub(super) fn objects(&self, wanted: Vec<RequestedObject>) -> Option<Vec<ObjectChange>> {
        deltas::read_objects(&self.state, wanted).expect("in-memory reads cannot fail")
    }

    /// Feeds the model everything applied on this node.
    pub fn update_model(&self, model: &Model) {
        let mut model_events = self.model_events.lock();
        loop {
            match model_events.try_recv() {
                Ok(batch) if batch.reset => model.restored(&self.state.snapshot()),
                Ok(batch) => batch.events.iter().for_each(|event| model.changed(event)),
                Err(TryRecvError::Lagged(_)) => model.restored(&self.state.snapshot()),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    fn rebuild(&self) {
        let (index, forest) = build_trees(&self.state.snapshot());
        *self.trees.lock() = forest;
        self.applied.send_replace(index);
        self.published.send_modify(|count| *count += 1);
    }

    fn follow(&self, world: &World, batch: &AppliedBatch) {
        let floor = self.index();
        if batch.index <= floor {
            return;
        }
        for event in batch.events.iter().filter(|event| event.revision > floor) {
            let is_skipped = world.bug == Some(InjectedBug::SkippedChanges)
                && event.live.is_some()
                && event.revision % 5 == 0;
            if !is_skipped {
                self.follow_event(world, event);
            }
        }
        self.applied.send_replace(batch.index);
    }

    fn follow_event(&self, world: &World, event: &Event) {
        let mut forest = self.trees.lock();
        if let Some(change) = &event.live {
            forest.change(event.revision, change);
        }
        if event.kind == ResourceKind::View && !forest.has(&event.id) {
            // The snapshot may be ahead of the event; the view then skips what it holds already.
            let snapshot = self.state.snapshot();
            let record = query::view(&snapshot, &event.id).expect("in-memory reads cannot fail");
            if let Some(record) = record {
                forest.add(event.id.clone(), build_view(&snapshot, &record.value));
            }
        }
        if let Some(manifest) = &event.published {
            match forest.publish(manifest) {
                Ok(_) => self.published.send_modify(|count| *count += 1),
                Err(mismatch) => world.violated(format!("a node's views diverged: {mismatch}")),
            }
        }
    }
}

async fn follow(world: World, views: Arc<Views>, mut events: Receiver<Arc<AppliedBatch>>) {
    views.rebuild();
    loop {
        match events.recv().await {
            Ok(batch) if batch.reset => {
                note!(
                    world,
                    "a raft snapshot replaced the state up to {}",
                    batch.index
                );
                views.rebuild();
            }
            Ok(batch) => views.follow(&world, &batch),
            Err(RecvError::Lagged(_)) => views.rebuild(),
            Err(RecvError::Closed) => return,
        }
    }
}

async fn publish(world: World, views: Arc<Views>, consensus: Consensus) {
    let mut applied = views.applied.subscribe();
    loop {
        // Whichever comes first: a new leader publishes what the old one did not.
        let _ = timeout(POLL_INTERVAL, applied.changed()).await;
        sleep(DEBOUNCE).await;
        if !consensus.status().is_leader {
            continue;
        }
        let index = views.index();
        let cluster = query::cluster(&views.state).expect("in-memory reads cannot fail");
        let epoch = cluster.map_or(1, |cluster| cluster.value.epoch);
        let unpublished = views.trees.lock().unpublished(index, epoch, 0);
        for view in unpublished {
            let txn = manifest(&world, &view, epoch, index);
            // After an unknown outcome, the next round publishes the newest content.
            let outcome = consensus.propose(txn, Duration::from_secs(5)).await;
            note!(world, "revision {index} is published: {outcome:?}");
        }
    }
}

fn manifest(world: &World, view: &Unpublished, epoch: u64, index: u64) -> Txn {
    let signer = world.trust.signer();
    let root = Bytes::copy_from_slice(&view.tree.root());
    let manifest = Manifest {
        format: FORMAT,
        trust_domain: TRUST_DOMAIN.to_owned(),
        view_id: view.view_id.clone(),
        epoch,
        revision: index,
        root: view.tree.root(),
        objects: view.tree.len(),
        bytes: view.tree.bytes(),
        prev_root: view.previous_root,
        min_edge_level: 1,
        session_key_version: 0,
        issued_ms: world.trace.now_ms(),
        key_id: signer.key_id().to_owned(),
    };
    let signed = SignedManifest::sign(&manifest, &*signer).expect("the key is there");
    let key = blake3::Hash::from(view.tree.root());
    Txn {
        idempotency_key: format!("publish/{}/{epoch}/{index}/{key}", view.view_id),
        request_digest: root.clone(),
        actor: "publisher".to_owned(),
        time_ms: world.trace.now_ms(),
        ops: vec![
            PublishView {
                view_id: view.view_id.clone(),
                revision: index,
                root,
                manifest: signed.manifest,
                signature: signed.signature.into(),
                key_id: signed.key_id,
            }
            .into(),
        ],
        ..Txn::default()
    }
}

fn build_trees(snapshot: &StateView) -> (u64, ViewTrees) {
    let mut forest = ViewTrees::default();
    let views = query::views(snapshot, None, PAGE).expect("in-memory reads cannot fail");
    for record in views.items {
        let view_id = record.value.view_id.clone();
        let mut view = build_view(snapshot, &record.value);
        let manifest = query::manifest(snapshot, &view_id).expect("in-memory reads cannot fail");
        if let Some(manifest) = manifest.map(|manifest| manifest.value) {
            let published = tidegate_state::PublishedView {
                view_id: manifest.view_id,
                epoch: manifest.epoch,
                revision: manifest.revision,
                root: query::hash_of(&manifest.root).expect("a root has 32 bytes"),
                manifest: manifest.manifest,
                signature: manifest.signature,
                key_id: manifest.key_id,
            };
            // Content newer than the manifest is published by the leader soon.
            if view.root() == published.root {
                view.publish(&published).expect("the roots are equal");
            }
        }
        forest.add(view_id, view);
    }
    (index_of(snapshot), forest)
}

fn build_view(snapshot: &StateView, record: &ViewRecord) -> TrackedView {
    let index = index_of(snapshot);
    let mut view = TrackedView::new(record, index).expect("the tags are well-formed");
    let mut after: Option<String> = None;
    loop {
        let page = query::live_objects(snapshot, &record.environment, after.as_deref(), PAGE);
        let page = page.expect("in-memory reads cannot fail");
        let objects = page.items.iter().map(|found| {
            LiveObject::read(&record.environment, found).expect("hashes have 32 bytes")
        });
        view.fill(&objects.collect::<Vec<_>>());
        after = page.next;
        if after.is_none() {
            return view;
        }
    }
}

fn index_of(snapshot: &StateView) -> u64 {
    let applied = snapshot.applied().expect("in-memory reads cannot fail");
    applied.map_or(0, |mark| mark.index)
}
