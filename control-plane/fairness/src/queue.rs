//! A queue in which callers take turns.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::{Caller, SharedResource};

/// How many jobs of a [`FairQueue`] run at a time.
#[derive(Clone, Copy, Debug)]
pub struct Concurrency {
    /// A caller with a running job starts another only while fewer than this run in all.
    pub soft: usize,
    /// A caller without a running job starts one while fewer than this run in all.
    pub hard: usize,
}

/// Admits jobs. The next turn goes to the caller with the fewest running jobs, and among equals to the one that has
/// waited longest for a turn. The limits on calls and streams bound its length. Clones share the queue.
#[derive(Clone, Debug)]
pub struct FairQueue(Arc<Mutex<Scheduler>>);

#[derive(Debug)]
struct Scheduler {
    resource: SharedResource,
    concurrency: Concurrency,
    running: usize,
    /// A logical clock, which orders arrivals and turns.
    clock: u64,
    /// Has only the callers with a job.
    callers: HashMap<Caller, Jobs>,
}

#[derive(Debug, Default)]
struct Jobs {
    running: usize,
    /// The time of the caller's last turn, or else of its arrival.
    last_turn: u64,
    /// By time of arrival.
    waiting: BTreeMap<u64, oneshot::Sender<()>>,
}

/// The turn of one job, which ends on drop. Work that outlives a cancelled call must own it.
#[derive(Debug)]
pub struct QueuePermit {
    queue: FairQueue,
    caller: Caller,
    arrival: u64,
}

impl FairQueue {
    pub fn new(resource: SharedResource, concurrency: Concurrency) -> Self {
        Self(Arc::new(Mutex::new(Scheduler {
            resource,
            concurrency,
            running: 0,
            clock: 0,
            callers: HashMap::new(),
        })))
    }

    /// Waits for a turn of `caller`. A wait that is cancelled counts as shed.
    pub async fn acquire(&self, caller: Caller) -> QueuePermit {
        let (start, started) = oneshot::channel();
        let arrival = self.0.lock().enqueue(caller.clone(), start);
        // Created before the wait, so that a cancellation removes the job whether or not it has started.
        let permit = QueuePermit {
            queue: self.clone(),
            caller,
            arrival,
        };
        // Only the drop of the permit discards the sender.
        let _ = started.await;
        permit
    }
}

impl Drop for QueuePermit {
    fn drop(&mut self) {
        self.queue.0.lock().remove(&self.caller, self.arrival);
    }
}

impl Scheduler {
    fn enqueue(&mut self, caller: Caller, start: oneshot::Sender<()>) -> u64 {
        self.clock += 1;
        let arrival = self.clock;
        let jobs = self.callers.entry(caller).or_insert_with(|| Jobs {
            last_turn: arrival,
            ..Jobs::default()
        });
        jobs.waiting.insert(arrival, start);
        self.start_next();
        arrival
    }

    fn remove(&mut self, caller: &Caller, arrival: u64) {
        let Some(jobs) = self.callers.get_mut(caller) else {
            return;
        };
        if jobs.waiting.remove(&arrival).is_some() {
            self.resource.count_shed();
        } else {
            jobs.running -= 1;
            self.running -= 1;
        }
        if jobs.running == 0 && jobs.waiting.is_empty() {
            self.callers.remove(caller);
        }
        self.start_next();
    }

    /// Starts at most one job, which is all that one arrival or removal can allow.
    fn start_next(&mut self) {
        if self.running >= self.concurrency.hard {
            return;
        }
        let waiting = self
            .callers
            .values_mut()
            .filter(|jobs| !jobs.waiting.is_empty());
        if let Some(jobs) = waiting.min_by_key(|jobs| (jobs.running, jobs.last_turn))
            && (jobs.running == 0 || self.running < self.concurrency.soft)
            && let Some((_, start)) = jobs.waiting.pop_first()
        {
            self.clock += 1;
            self.running += 1;
            jobs.running += 1;
            jobs.last_turn = self.clock;
            // If the wait was just cancelled, the drop of its permit follows.
            let _ = start.send(());
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt as _, future::join_all, poll};

    use super::*;

    fn queue(soft: usize, hard: usize) -> FairQueue {
        FairQueue::new(SharedResource::Threads, Concurrency { soft, hard })
    }

    fn user(name: char) -> Caller {
        Caller::User(name.to_string().into())
    }

    #[tokio::test]
    async fn callers_take_turns() {
        let (queue, order) = (queue(1, 1), Mutex::new(String::new()));
        let first = queue.acquire(Caller::Node).await;
        let mut jobs = join_all("aaaabbc".chars().map(async |name| {
            let _permit = queue.acquire(user(name)).await;
            order.lock().push(name);
        }));
        assert!(poll!(&mut jobs).is_pending());
        drop(first);
        jobs.await;
        assert_eq!(*order.lock(), "abcabaa");
    }

    #[test]
    fn only_a_first_job_exceeds_the_soft_limit() {
        let queue = queue(2, 4);
        let permits = ['a', 'a', 'a', 'b', 'b', 'c', 'd']
            .map(|name| queue.acquire(user(name)).now_or_never());
        assert_eq!(
            permits.map(|permit| permit.is_some()),
            [true, true, false, true, false, true, false]
        );
    }

    #[tokio::test]
    async fn cancelled_waits_pass_their_turn_on() {
        let queue = queue(1, 1);
        let first = queue.acquire(Caller::Node).await;
        let mut waits = ['a', 'b', 'c'].map(|name| Box::pin(queue.acquire(user(name))));
        for wait in &mut waits {
            assert!(poll!(wait).is_pending());
        }
        let [started, waiting, last] = waits;
        drop((first, waiting, started));
        assert!(last.now_or_never().is_some());
        assert!(queue.0.lock().callers.is_empty());
    }
}
