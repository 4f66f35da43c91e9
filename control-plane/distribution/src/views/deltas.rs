//! Deltas by (view, from, to): encoded once however many edges need the same one.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Weak},
};

use parking_lot::Mutex;
use tidegate_state::{ReadError, StateReader, query};
use tidegate_sync::node::{Delta, ObjectChange, PublishedView, Wanted, delta_changes};
use tidegate_view::{Hash, TreeChange, ViewTree};
use tokio::{sync::SetOnce, task::spawn_blocking};

/// Deltas remembered; large ones live only as long as a stream sends them.
const REMEMBERED_MAX: usize = 1024;
/// Small deltas kept for edges that come for them later: each takes the next version when it is done with the one before.
const KEPT_MAX: usize = 32;
/// Most object bytes of a small delta.
const KEPT_BYTES_MAX: u64 = 256 * 1024;

/// What became of a delta; empty while it is being made.
type Cell = SetOnce<Option<Arc<Delta>>>;

/// Names a delta: view, start root, and the target.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DeltaKey {
    pub(super) view_id: String,
    pub(super) from: Hash,
    pub(super) to: Hash,
    pub(super) epoch: u64,
    pub(super) revision: u64,
}

/// Deltas that are in use, being made, or kept.
#[derive(Debug, Default)]
pub(super) struct Deltas {
    cells: Mutex<HashMap<DeltaKey, Weak<Cell>>>,
    ready: Arc<Mutex<Ready>>,
}

/// Deltas that are made.
#[derive(Debug, Default)]
struct Ready {
    all: HashMap<DeltaKey, Weak<Delta>>,
    /// Small ones, the newest last.
    kept: VecDeque<Arc<Delta>>,
}

impl Deltas {
    /// Gives the delta if somebody has it, or if it is kept.
    pub(super) fn ready(&self, key: &DeltaKey) -> Option<Arc<Delta>> {
        self.ready.lock().all.get(key)?.upgrade()
    }

    /// Gives the delta, making it with `make` on a blocking thread if nobody does already.
    ///
    /// `None` when an object of the target is gone because a newer version replaced it, or when it is too much for one.
    pub(super) async fn get(
        &self,
        key: DeltaKey,
        make: impl FnOnce() -> Result<Option<Delta>, ReadError> + Send + 'static,
    ) -> Option<Arc<Delta>> {
        let (cell, is_new) = self.cell(&key);
        if is_new {
            let maker = Maker(Arc::clone(&cell));
            let ready = Arc::clone(&self.ready);
            spawn_blocking(move || {
                let delta = make().unwrap_or_else(|error| {
                    tracing::error!(%error, "objects of a view cannot be read");
                    None
                });
                let delta = delta.map(Arc::new);
                if let Some(delta) = &delta {
                    ready.lock().add(key, delta);
                }
                // By this thread: a task would have its turn only after thousands that are about to ask for the delta.
                maker.tell(delta);
            });
        }
        cell.wait().await.clone()
    }

    /// Lets go of what is kept, and of the trees behind it.
    pub(super) fn forget_kept(&self) {
        let kept = std::mem::take(&mut self.ready.lock().kept);
        // Without the lock: whole trees may go with them.
        drop(kept);
    }

    /// The place of a delta, and whether it is a new one, for which the delta has to be made.
    fn cell(&self, key: &DeltaKey) -> (Arc<Cell>, bool) {
        let mut cells = self.cells.lock();
        if let Some(cell) = cells.get(key).and_then(Weak::upgrade) {
            return (cell, false);
        }
        if cells.len() >= REMEMBERED_MAX {
            cells.retain(|_, cell| cell.strong_count() > 0);
        }
        let cell = Arc::new(Cell::new());
        cells.insert(key.clone(), Arc::downgrade(&cell));
        (cell, true)
    }
}

impl Ready {
    fn add(&mut self, key: DeltaKey, delta: &Arc<Delta>) {
        if self.all.len() >= REMEMBERED_MAX {
            self.all.retain(|_, delta| delta.strong_count() > 0);
        }
        self.all.insert(key, Arc::downgrade(delta));
        if delta.byte_count > KEPT_BYTES_MAX {
            return;
        }
        if self.kept.len() >= KEPT_MAX {
            self.kept.pop_front();
        }
        self.kept.push_back(Arc::clone(delta));
    }
}

/// Whoever makes a delta. If that fails in whatever way, those who wait learn that there is none.
struct Maker(Arc<Cell>);

impl Maker {
    fn tell(self, delta: Option<Arc<Delta>>) {
        let _ = self.0.set(delta);
    }
}

impl Drop for Maker {
    fn drop(&mut self) {
        // Without effect after `tell`.
        let _ = self.0.set(None);
    }
}

/// Encodes the changes between two trees; `None` if an object is gone or the changes are too many.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn make(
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
    wanted: Vec<Wanted>,
) -> Result<Option<Vec<ObjectChange>>, ReadError> {
    let mut objects = Vec::with_capacity(wanted.len());
    for Wanted {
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

    /// Returns once nobody has the delta any more; the thread that made it may be the last.
    async fn gone(deltas: &Deltas, key: &DeltaKey) {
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
    async fn a_small_delta_is_made_once_however_late_edges_come() {
        let deltas = Deltas::default();
        let made = Arc::new(AtomicUsize::new(0));
        let get = |revision, bytes| {
            let made = Arc::clone(&made);
            let make = move || {
                made.fetch_add(1, Ordering::Relaxed);
                Ok(Some(delta(revision, bytes)))
            };
            deltas.get(key(revision), make)
        };
        // Both come at once, and nobody has it afterwards.
        let (one, other) = tokio::join!(get(1, KEPT_BYTES_MAX), get(1, KEPT_BYTES_MAX));
        assert!(Arc::ptr_eq(&one.unwrap(), &other.unwrap()));
        assert_eq!(made.load(Ordering::Relaxed), 1);
        assert!(deltas.ready(&key(1)).is_some());

        let large = get(2, KEPT_BYTES_MAX + 1).await;
        assert!(deltas.ready(&key(2)).is_some(), "while it is in use");
        drop(large);
        gone(&deltas, &key(2)).await;
        assert!(deltas.ready(&key(1)).is_some());
        deltas.forget_kept();
        gone(&deltas, &key(1)).await;
    }

    #[tokio::test]
    async fn nobody_waits_for_a_delta_that_cannot_be_made() {
        let deltas = Deltas::default();
        let broken = deltas.get(key(1), || panic!("as an error in the program would"));
        let gone = deltas.get(key(2), || Ok(None));
        assert!(broken.await.is_none());
        assert!(gone.await.is_none());
    }
}
