//! Turns at what many write at once.
//!
//! Writes are decided without waiting for each other, for most touch different things. One that lost a resource to
//! another stands in a queue before it is decided again, so that nobody loses again and again.

use std::{
    array,
    hash::{DefaultHasher, Hash, Hasher as _},
};

use tokio::sync::{Mutex, MutexGuard};

/// Queues of a node. Resources that share one only wait a little longer.
const QUEUES: usize = 256;

/// The queues of this node.
#[derive(Debug)]
pub(super) struct Turns([Mutex<()>; QUEUES]);

/// Held while a write is decided and proposed.
#[derive(Debug)]
pub(super) struct Turn<'a> {
    queue: usize,
    _held: MutexGuard<'a, ()>,
}

impl Default for Turns {
    fn default() -> Self {
        Self(array::from_fn(|_queue| Mutex::default()))
    }
}

impl Turns {
    /// Waits behind all writes of this node that lost `resource` before. One that has the turn `held` there keeps it: it lost
    /// to a write that never waited.
    pub(super) async fn wait<'a>(
        &'a self,
        held: Option<Turn<'a>>,
        resource: &impl Hash,
    ) -> Turn<'a> {
        let mut hasher = DefaultHasher::new();
        resource.hash(&mut hasher);
        let [queue, ..] = hasher.finish().to_le_bytes();
        let queue = usize::from(queue);
        match held {
            Some(turn) if turn.queue == queue => return turn,
            // Never two turns: another write might have the one and wait for the other.
            other => drop(other),
        }
        let held = self.0[queue].lock().await;
        Turn { queue, _held: held }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test]
    async fn who_lost_first_is_first() {
        let (turns, order) = (Turns::default(), RefCell::new(Vec::new()));
        let take = async |name: &'static str| {
            let _turn = turns.wait(None, &"api").await;
            order.borrow_mut().push(name);
            tokio::task::yield_now().await;
        };
        let held = turns.wait(None, &"api").await;
        tokio::join!(take("first"), take("second"), async { drop(held) });
        assert_eq!(*order.borrow(), ["first", "second"]);
    }

    #[tokio::test]
    async fn who_loses_again_stays_first() {
        let (turns, order) = (Turns::default(), RefCell::new(Vec::new()));
        let held = turns.wait(None, &"api").await;
        let waiting = async {
            let _turn = turns.wait(None, &"api").await;
            order.borrow_mut().push("waiting");
        };
        let losing = async {
            let _turn = turns.wait(Some(held), &"api").await;
            order.borrow_mut().push("losing");
        };
        tokio::join!(waiting, losing);
        assert_eq!(*order.borrow(), ["losing", "waiting"]);
    }
}
