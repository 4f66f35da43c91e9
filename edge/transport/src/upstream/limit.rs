//! Limit on the connections to one target, shared by all workers of an edge.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// Notified when an exchange starts waiting for a connection, so that workers close idle ones.
pub(super) static PERMIT_WANTED: Notify = Notify::const_new();

/// The limit of one target. Waiters are served in FIFO order across workers.
#[derive(Debug)]
pub(super) struct ConnectionLimit {
    semaphore: Arc<Semaphore>,
    /// Exchanges of all workers that wait for a connection.
    waiting: AtomicUsize,
}

/// Permit for one connection.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    /// `None` for the one extra connection of a worker whose share is zero.
    _permit: Option<OwnedSemaphorePermit>,
    /// Number of permits that this worker holds.
    held: Rc<Cell<usize>>,
}

impl ConnectionPermit {
    pub(super) fn new(
        permit: Option<OwnedSemaphorePermit>,
        held: &Rc<Cell<usize>>,
    ) -> ConnectionPermit {
        held.set(held.get() + 1);
        ConnectionPermit {
            _permit: permit,
            held: Rc::clone(held),
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.held.set(self.held.get() - 1);
    }
}

impl ConnectionLimit {
    pub(super) fn new(connections_max: usize) -> ConnectionLimit {
        let permits = connections_max.min(Semaphore::MAX_PERMITS);
        ConnectionLimit {
            semaphore: Arc::new(Semaphore::new(permits)),
            waiting: AtomicUsize::new(0),
        }
    }

    /// Takes a permit if one is free and there are no waiters; `held` counts the worker's permits.
    pub(super) fn try_acquire(&self, held: &Rc<Cell<usize>>) -> Option<ConnectionPermit> {
        let permit = Arc::clone(&self.semaphore).try_acquire_owned().ok()?;
        Some(ConnectionPermit::new(Some(permit), held))
    }

    /// Waits for a permit.
    pub(super) async fn acquire(&self, held: &Rc<Cell<usize>>) -> Option<ConnectionPermit> {
        let permit = Arc::clone(&self.semaphore).acquire_owned().await.ok()?;
        Some(ConnectionPermit::new(Some(permit), held))
    }

    /// Exchanges of all workers that wait for a connection.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Acquire)
    }

    pub(super) fn begin_waiting(&self) {
        if self.waiting.fetch_add(1, Ordering::AcqRel) == 0 {
            PERMIT_WANTED.notify_waiters();
        }
    }

    pub(super) fn end_waiting(&self) {
        self.waiting.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Returns how many connections a worker keeps while others are waiting.
///
/// The shares add up to the limit, so a worker below its share waits for one above it. With fewer
/// connections than workers, all shares are zero and each worker may hold one beyond the limit.
pub(super) fn fair_share(connections_max: usize, workers: usize, worker: usize) -> usize {
    match connections_max / workers {
        0 => 0,
        each => each + usize::from(worker % workers < connections_max % workers),
    }
}

#[cfg(test)]
mod tests {
    use super::fair_share;

    #[test]
    fn the_shares_of_all_workers_are_the_limit() {
        for (connections_max, workers, expected) in [
            (20, 8, &[3, 3, 3, 3, 2, 2, 2, 2][..]),
            (8, 4, &[2, 2, 2, 2]),
            (1, 1, &[1]),
            (3, 4, &[0, 0, 0, 0]),
        ] {
            let shares = (0..workers).map(|worker| fair_share(connections_max, workers, worker));
            assert_eq!(shares.collect::<Vec<_>>(), expected);
        }
    }
}
