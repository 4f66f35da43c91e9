//! Cache of deltas by (view, from, to), so that each is encoded once however many edges need it.

use std::{
    collections::{HashMap, VecDeque},
    mem::DropGuard,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;
use tidegate_state::{ReadError, StateReader, query};
use tidegate_sync::{
    node::{Delta, PublishedView, RequestedObject, delta_changes},
    object_change::ObjectChange,
};
use tidegate_view::{Hash, TreeChange, ViewTree};
use tokio::{sync::SetOnce, task::spawn_blocking};

/// Number of entries at which dead ones are swept. A large delta lives only while a stream is
/// sending it.
const ENTRIES_MAX: usize = 1024;
/// Number of small deltas retained for slower edges, which request the next version after finishing
/// the previous one.
const RETAINED_MAX: usize = 32;
/// Maximum object bytes of a retained delta.
const RETAINED_BYTES_MAX: u64 = 256 * 1024;

/// Result slot of a delta; empty while it is being computed.
type Cell = SetOnce<Option<Arc<Delta>>>;

/// Identifies a delta by view, start root and target.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DeltaKey {
    pub(super) view_id: String,
    pub(super) from: Hash,
    pub(super) to: Hash,
    pub(super) epoch: u64,
    pub(super) revision: u64,
}

/// Deltas that are in use, being computed, or retained.
#[derive(Debug, Default)]
pub(super) struct DeltaCache {
    cells: Mutex<HashMap<DeltaKey, Weak<Cell>>>,
    ready: Arc<Mutex<Ready>>,
}

/// Computed deltas.
#[derive(Debug, Default)]
struct Ready {
    all: HashMap<DeltaKey, Weak<Delta>>,
    /// Small deltas, newest last.
    retained: VecDeque<Arc<Delta>>,
}

impl DeltaCache {
    /// Returns the delta if it is in use or retained.
    pub(super) fn ready(&self, key: &DeltaKey) -> Option<Arc<Delta>> {
        self.ready.lock().all.get(key)?.upgrade()
    }

    /// Returns the delta, computing it on a blocking thread unless that is already under way.
    ///
    /// Returns `None` if a newer version has replaced an object of the target, or the delta would
    /// be too large.
    pub(super) async fn get(
        &self,
        key: DeltaKey,
        compute: impl FnOnce() -> Result<Option<Delta>, ReadError> + Send + 'static,
    ) -> Option<Arc<Delta>> {
        let (cell, is_new) = self.cell(&key);
        if is_new {
            // Waiters get `None` if the computation ends without a result.
            let result = DropGuard::new(Arc::clone(&cell), |cell| drop(cell.set(None)));
            // A computation may have ended, and dropped its slot, since the caller last looked.
            if let Some(delta) = self.ready(&key) {
                let _ = result.set(Some(Arc::clone(&delta)));
                return Some(delta);
            }
            let ready = Arc::clone(&self.ready);
            spawn_blocking(move || {
                let delta = compute().unwrap_or_else(|error| {
                    tracing::error!(%error, "cannot read the objects of a view");
                    None
                });
                let delta = delta.map(Arc::new);
                if let Some(delta) = &delta {
                    ready.lock().add(key, delta);
                }
                // Publish from this thread: a task would be scheduled only after thousands that are
                // about to request the delta.
                let _ = result.set(delta);
            });
        }
        cell.wait().await.clone()
    }

    /// Drops the retained deltas and the trees that they reference.
    pub(super) fn clear_retained(&self) {
        let retained = std::mem::take(&mut self.ready.lock().retained);
        // Drop outside the lock, since this may free whole trees.
        drop(retained);
    }

    /// Returns the slot of a delta, and whether it is new and has to be computed.
    fn cell(&self, key: &DeltaKey) -> (Arc<Cell>, bool) {
        let mut cells = self.cells.lock();
        if let Some(cell) = cells.get(key).and_then(Weak::upgrade) {
            return (cell, false);
        }
        if cells.len() >= ENTRIES_MAX {
            cells.retain(|_, cell| cell.strong_count() > 0);
        }
        let cell = Arc::new(Cell::new());
        cells.insert(key.clone(), Arc::downgrade(&cell));
        (cell, true)
    }
}

impl Ready {
    fn add(&mut self, key: DeltaKey, delta: &Arc<Delta>) {
        if self.all.len() >= ENTRIES_MAX {
            self.all.retain(|_, delta| delta.strong_count() > 0);
        }
        self.all.insert(key, Arc::downgrade(delta));
        if delta.byte_count > RETAINED_BYTES_MAX {
            return;
        }
        if self.retained.len() >= RETAINED_MAX {
            self.retained.pop_front();
        }
        self.retained.push_back(Arc::clone(delta));
    }
}

/// Encodes the changes between two trees; `None` if an object is gone or the changes are too many.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn compute(
    state: &dyn StateReader,
    from: &ViewTree,
    target: Arc<PublishedView>,
) -> Result<Option<Delta>, ReadError> {
    let Some(found) = delta_changes(from, &target.tree) else {
        return Ok(None);
    };
    let mut changes = Vec::with_capacity(found.len());
    for change in found {
        changes.push(match change {
            TreeChange::Remove { kind, id } => ObjectChange {
                kind: kind.to_string(),
                id: id.to_string(),
                object: None,
            },
            TreeChange::Put(leaf) => {
                let Some(object) = query::object(state, &leaf.object_hash)? else {
                    return Ok(None);
                };
                let (kind, id) = (leaf.kind.to_string(), leaf.id.to_string());
                ObjectChange {
                    kind,
                    id,
                    object: Some(object),
                }
            }
        });
    }
    Ok(Some(Delta::encode(from.root(), target, changes)))
}

/// Reads the objects that an edge requested; `None` if one is gone.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn read_objects(
    state: &dyn StateReader,
    wanted: Vec<RequestedObject>,
) -> Result<Option<Vec<ObjectChange>>, ReadError> {
    let mut objects = Vec::with_capacity(wanted.len());
    for RequestedObject {
        kind,
        id,
        object_hash,
        ..
    } in wanted
    {
        match query::object(state, &object_hash)? {
            Some(object) => objects.push(ObjectChange {
                kind,
                id,
                object: Some(object),
            }),
            None => return Ok(None),
        }
    }
    Ok(Some(objects))
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicUsize, Ordering},
        time::Duration,
    };

    use tidegate_sync::edge::Position;
    use tidegate_view::{EMPTY_ROOT, SignedManifest};
    use tokio::{task::yield_now, time::timeout};

    use super::*;

    fn key(revision: u64) -> DeltaKey {
        DeltaKey {
            view_id: "DEFAULT/".to_owned(),
            from: EMPTY_ROOT,
            to: EMPTY_ROOT,
            epoch: 1,
            revision,
        }
    }

    /// Waits until the delta is dropped. The computing thread may hold the last reference.
    async fn gone(deltas: &DeltaCache, key: &DeltaKey) {
        let gone = async {
            while deltas.ready(key).is_some() {
                yield_now().await;
            }
        };
        timeout(Duration::from_secs(10), gone).await.unwrap();
    }

    /// A delta with one object of this size.
    fn delta(revision: u64, bytes: u64) -> Delta {
        let position = Position {
            epoch: 1,
            revision,
            root: EMPTY_ROOT,
        };
        let target = PublishedView {
            position,
            manifest: SignedManifest {
                manifest: bytes::Bytes::new(),
                signature: Vec::new(),
                key_id: String::new(),
            },
            tree: ViewTree::new(),
        };
        let object = vec![0_u8; usize::try_from(bytes).unwrap()];
        let change = ObjectChange {
            kind: "api".to_owned(),
            id: "a".to_owned(),
            object: Some(object.into()),
        };
        Delta::encode(EMPTY_ROOT, Arc::new(target), [change])
    }

    #[tokio::test]
    async fn small_delta_is_computed_once() {
        let deltas = DeltaCache::default();
        let created = Arc::new(AtomicUsize::new(0));
        let get = |revision, bytes| {
            let created = Arc::clone(&created);
            let compute = move || {
                created.fetch_add(1, Ordering::Relaxed);
                Ok(Some(delta(revision, bytes)))
            };
            deltas.get(key(revision), compute)
        };
        // Both requests are concurrent, and no reference remains afterwards.
        let (one, other) = tokio::join!(get(1, RETAINED_BYTES_MAX), get(1, RETAINED_BYTES_MAX));
        assert!(Arc::ptr_eq(&one.unwrap(), &other.unwrap()));
        deltas.cells.lock().clear();
        assert!(get(1, RETAINED_BYTES_MAX).await.is_some());
        assert_eq!(created.load(Ordering::Relaxed), 1);
        assert!(deltas.ready(&key(1)).is_some());

        let large = get(2, RETAINED_BYTES_MAX + 1).await;
        assert!(deltas.ready(&key(2)).is_some(), "while it is in use");
        drop(large);
        gone(&deltas, &key(2)).await;
        assert!(deltas.ready(&key(1)).is_some());
        deltas.clear_retained();
        gone(&deltas, &key(1)).await;
    }

    #[tokio::test]
    async fn failed_delta_releases_waiters() {
        let deltas = DeltaCache::default();
        let broken = deltas.get(key(1), || panic!("as an error in the program would"));
        let gone = deltas.get(key(2), || Ok(None));
        assert!(broken.await.is_none());
        assert!(gone.await.is_none());
    }
}
