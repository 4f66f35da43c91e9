//! Queues for writes to contended resources.
//!
//! Writes are prepared concurrently, since most touch different resources. A write that hits a
//! conflict queues before it retries, so that it cannot starve.

use std::{
    array,
    hash::{DefaultHasher, Hash, Hasher as _},
};

use tokio::sync::{Mutex, MutexGuard};

/// Number of queues per node. Resources that share a queue only wait a little longer.
const QUEUES: usize = 256;

/// Fair locks, selected by the hash of a resource.
#[derive(Debug)]
pub(super) struct KeyedLock([Mutex<()>; QUEUES]);

/// Held while a write is prepared and proposed.
#[derive(Debug)]
pub(super) struct KeyedGuard<'a> {
    queue: usize,
    _held: MutexGuard<'a, ()>,
}

impl Default for KeyedLock {
    fn default() -> Self {
        Self(array::from_fn(|_queue| Mutex::default()))
    }
}

impl KeyedLock {
    /// Waits behind this node's earlier writes that conflicted on `resource`. A write that already
    /// has that lock in `held` keeps it: it lost to a write that never queued.
    pub(crate) async fn acquire<'a>(
        &'a self,
        held: Option<KeyedGuard<'a>>,
        resource: &impl Hash,
    ) -> KeyedGuard<'a> {
        let mut hasher = DefaultHasher::new();
        resource.hash(&mut hasher);
        let [queue, ..] = hasher.finish().to_le_bytes();
        let queue = usize::from(queue);
        match held {
            Some(guard) if guard.queue == queue => return guard,
            // Never hold two locks, which could deadlock.
            other => drop(other),
        }
        let held = self.0[queue].lock().await;
        KeyedGuard { queue, _held: held }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test]
    async fn lock_is_fifo() {
        let (turns, order) = (KeyedLock::default(), RefCell::new(Vec::new()));
        let take = async |name: &'static str| {
            let _turn = turns.acquire(None, &"api").await;
            order.borrow_mut().push(name);
            tokio::task::yield_now().await;
        };
        let held = turns.acquire(None, &"api").await;
        tokio::join!(take("first"), take("second"), async { drop(held) });
        assert_eq!(*order.borrow(), ["first", "second"]);
    }

    #[tokio::test]
    async fn repeated_conflict_keeps_the_lock() {
        let (turns, order) = (KeyedLock::default(), RefCell::new(Vec::new()));
        let held = turns.acquire(None, &"api").await;
        let waiting = async {
            let _turn = turns.acquire(None, &"api").await;
            order.borrow_mut().push("waiting");
        };
        let losing = async {
            let _turn = turns.acquire(Some(held), &"api").await;
            order.borrow_mut().push("losing");
        };
        tokio::join!(waiting, losing);
        assert_eq!(*order.borrow(), ["losing", "waiting"]);
    }
}
