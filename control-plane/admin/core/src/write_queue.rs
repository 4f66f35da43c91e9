//! Queues for writes to contended resources.
//!
//! Writes are prepared concurrently, since most touch different resources. A write that hits a
//! conflict queues before it retries, so that it cannot starve.

use std::{
    array,
    hash::{DefaultHasher, Hash, Hasher as _},
};

use tidegate_control_fairness::Priority;
use tokio::sync::{Mutex, MutexGuard};

/// Number of queues per node. Resources that share a queue only wait a little longer.
const QUEUES: usize = 256;

/// Fair locks, selected by the hash of a resource.
#[derive(Debug)]
pub(super) struct KeyedLock([Queue; QUEUES]);

#[derive(Debug, Default)]
struct Queue {
    /// Ordinary writes take this first, so at most one of them is ahead of a withdrawal.
    ordinary: Mutex<()>,
    lock: Mutex<()>,
}

/// Held while a write is prepared and proposed.
#[derive(Debug)]
pub(super) struct KeyedGuard<'a> {
    queue: usize,
    _held: MutexGuard<'a, ()>,
    _ordinary: Option<MutexGuard<'a, ()>>,
}

impl Default for KeyedLock {
    fn default() -> Self {
        Self(array::from_fn(|_queue| Queue::default()))
    }
}

impl KeyedLock {
    /// Waits behind this node's earlier writes that conflicted on `resource`. A write that already
    /// has that lock in `held` keeps it: it lost to a write that never queued.
    pub(crate) async fn acquire<'a>(
        &'a self,
        held: Option<KeyedGuard<'a>>,
        resource: &impl Hash,
        priority: Priority,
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
        let ordinary = match priority {
            Priority::Ordinary => Some(self.0[queue].ordinary.lock().await),
            Priority::Withdrawal => None,
        };
        let held = self.0[queue].lock.lock().await;
        KeyedGuard {
            queue,
            _held: held,
            _ordinary: ordinary,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test]
    async fn lock_is_fifo_after_withdrawals() {
        let (turns, order) = (KeyedLock::default(), RefCell::new(Vec::new()));
        let take = async |name: &'static str, priority| {
            let _turn = turns.acquire(None, &"api", priority).await;
            order.borrow_mut().push(name);
            tokio::task::yield_now().await;
        };
        let held = turns.acquire(None, &"api", Priority::Ordinary).await;
        tokio::join!(
            take("first", Priority::Ordinary),
            take("second", Priority::Ordinary),
            take("revoke", Priority::Withdrawal),
            async { drop(held) }
        );
        assert_eq!(*order.borrow(), ["revoke", "first", "second"]);
    }

    #[tokio::test]
    async fn repeated_conflict_keeps_the_lock() {
        let (turns, order) = (KeyedLock::default(), RefCell::new(Vec::new()));
        let held = turns.acquire(None, &"api", Priority::Ordinary).await;
        let waiting = async {
            let _turn = turns.acquire(None, &"api", Priority::Ordinary).await;
            order.borrow_mut().push("waiting");
        };
        let losing = async {
            let _turn = turns.acquire(Some(held), &"api", Priority::Ordinary).await;
            order.borrow_mut().push("losing");
        };
        tokio::join!(waiting, losing);
        assert_eq!(*order.borrow(), ["losing", "waiting"]);
    }
}
