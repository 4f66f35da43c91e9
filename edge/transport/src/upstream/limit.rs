//! How many connections to one target the workers of an edge have together.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// Told when an exchange begins to wait for a connection, so that workers close idle ones.
pub(super) static ROOM_WANTED: Notify = Notify::const_new();

/// The limit of one target. Whoever waits for room gets it in turn, whatever worker it is on.
#[derive(Debug)]
pub(super) struct ConnectionLimit {
    room: Arc<Semaphore>,
    /// Exchanges of all workers that wait for a connection.
    waiting: AtomicUsize,
}

/// The right to hold one connection.
#[derive(Debug)]
pub(crate) struct Slot {
    /// `None` for the one connection of a worker to which the limit gives none.
    _permit: Option<OwnedSemaphorePermit>,
    /// Slots of the same worker.
    held: Rc<Cell<usize>>,
}

impl Slot {
    pub(super) fn new(permit: Option<OwnedSemaphorePermit>, held: &Rc<Cell<usize>>) -> Slot {
        held.set(held.get() + 1);
        Slot {
            _permit: permit,
            held: Rc::clone(held),
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.held.set(self.held.get() - 1);
    }
}

impl ConnectionLimit {
    pub(super) fn new(connections_max: usize) -> ConnectionLimit {
        let permits = connections_max.min(Semaphore::MAX_PERMITS);
        ConnectionLimit {
            room: Arc::new(Semaphore::new(permits)),
            waiting: AtomicUsize::new(0),
        }
    }

    /// Takes a slot if one is free and nobody waits for it; `held` counts those of the worker.
    pub(super) fn try_take(&self, held: &Rc<Cell<usize>>) -> Option<Slot> {
        let permit = Arc::clone(&self.room).try_acquire_owned().ok()?;
        Some(Slot::new(Some(permit), held))
    }

    /// Waits for a slot.
    pub(super) async fn take(&self, held: &Rc<Cell<usize>>) -> Option<Slot> {
        let permit = Arc::clone(&self.room).acquire_owned().await.ok()?;
        Some(Slot::new(Some(permit), held))
    }

    /// Exchanges of all workers that wait for a connection.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Acquire)
    }

    pub(super) fn begin_waiting(&self) {
        if self.waiting.fetch_add(1, Ordering::AcqRel) == 0 {
            ROOM_WANTED.notify_waiters();
        }
    }

    pub(super) fn end_waiting(&self) {
        self.waiting.fetch_sub(1, Ordering::AcqRel);
    }
}

/// How many connections a worker keeps for itself while others wait for some.
///
/// The shares of all workers are the whole limit, so whoever has less than its share waits for one that has more. With
/// fewer connections than workers nobody has a share, and each may hold one beyond the limit.
pub(super) fn share(connections_max: usize, workers: usize, worker: usize) -> usize {
    match connections_max / workers {
        0 => 0,
        each => each + usize::from(worker % workers < connections_max % workers),
    }
}

#[cfg(test)]
mod tests {
    use super::share;

    #[test]
    fn the_shares_of_all_workers_are_the_limit() {
        for (connections_max, workers, expected) in [
            (20, 8, &[3, 3, 3, 3, 2, 2, 2, 2][..]),
            (8, 4, &[2, 2, 2, 2]),
            (1, 1, &[1]),
            (3, 4, &[0, 0, 0, 0]),
        ] {
            let shares = (0..workers).map(|worker| share(connections_max, workers, worker));
            assert_eq!(shares.collect::<Vec<_>>(), expected);
        }
    }
}
