//! The queue and the threads behind `ComputeThreads`.
//!
//! A thread cannot be killed. A watchdog therefore replaces the thread of a job that times out, and that thread exits when
//! the job finishes.

use std::{
    collections::VecDeque,
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::{Condvar, Mutex};
use tidegate_policy::{Job, Overloaded};

/// Maximum queued jobs. Short jobs come in bursts, since the workers may hold a request from each
/// of hundreds of clients at once. With long jobs, a deeper queue would only cause timeouts.
pub(super) const QUEUED_MAX: usize = 1024;

/// A third of a worker's share. With much less, a script that keeps its time limit would be abandoned on a busy edge.
const LOW_PRIORITY_NICENESS: i32 = 5;

/// The watchdog notices a timeout at most this fraction of it late.
const CHECKS_PER_TIMEOUT: u32 = 10;

/// Gives the calling thread less of a busy processor than the workers get. It cannot be undone.
pub fn lower_priority() {
    // Only Linux keeps this value for each thread.
    if cfg!(target_os = "linux")
        && let Err(error) = rustix::process::nice(LOW_PRIORITY_NICENESS)
    {
        tracing::warn!(%error, "cannot lower the priority of a thread");
    }
}

pub(super) struct Task {
    pub(super) job: Job,
    /// Without it, the job has no timeout.
    pub(super) on_timeout: Option<Job>,
}

/// When the current job of a thread began, and its `on_timeout`. The watchdog empties it to abandon the thread.
type Slot = Arc<Mutex<Option<(Instant, Job)>>>;

pub(super) struct Pool {
    queue: Mutex<Queue>,
    has_task: Condvar,
    has_low_priority: bool,
}

#[derive(Default)]
struct Queue {
    tasks: VecDeque<Task>,
    is_closed: bool,
}

impl Pool {
    /// Starts a thread for each core, and the watchdog.
    pub(super) fn start(has_low_priority: bool, timeout: Duration) -> io::Result<Arc<Self>> {
        let pool = Arc::new(Self {
            queue: Mutex::default(),
            has_task: Condvar::new(),
            has_low_priority,
        });
        let start = || {
            let numbers = 0..thread::available_parallelism()?.get();
            let slots = numbers
                .map(|number| pool.start_thread(number).map(Some))
                .collect::<io::Result<_>>()?;
            let (pool, watchdog) = (
                Arc::clone(&pool),
                thread::Builder::new().name("compute-watch".to_owned()),
            );
            watchdog.spawn(move || pool.watch(slots, timeout))
        };
        start().inspect_err(|_| pool.close())?;
        Ok(pool)
    }

    pub(super) fn submit(&self, task: Task) -> Result<(), Overloaded> {
        let mut queue = self.queue.lock();
        if queue.tasks.len() >= QUEUED_MAX {
            return Err(Overloaded);
        }
        queue.tasks.push_back(task);
        drop(queue);
        self.has_task.notify_one();
        Ok(())
    }

    /// Makes the threads exit once the queue is empty.
    pub(super) fn close(&self) {
        self.queue.lock().is_closed = true;
        self.has_task.notify_all();
    }

    fn start_thread(self: &Arc<Self>, number: usize) -> io::Result<Slot> {
        let slot = Slot::default();
        let (pool, own) = (Arc::clone(self), Arc::clone(&slot));
        thread::Builder::new()
            .name(format!("compute-{number}"))
            .spawn(move || pool.work(&own))?;
        Ok(slot)
    }

    fn work(&self, slot: &Slot) {
        if self.has_low_priority {
            lower_priority();
        }
        while let Some(Task { job, on_timeout }) = self.next_task() {
            let has_timeout = on_timeout.is_some();
            *slot.lock() = on_timeout.map(|on_timeout| (Instant::now(), on_timeout));
            // The waiter is notified when the job's state is dropped.
            if catch_unwind(AssertUnwindSafe(job)).is_err() {
                tracing::error!("compute job panicked");
            }
            if has_timeout && slot.lock().take().is_none() {
                return;
            }
        }
    }

    fn next_task(&self) -> Option<Task> {
        let mut queue = self.queue.lock();
        self.has_task.wait_while(&mut queue, |queue| {
            queue.tasks.is_empty() && !queue.is_closed
        });
        queue.tasks.pop_front()
    }

    fn watch(self: &Arc<Self>, mut slots: Vec<Option<Slot>>, timeout: Duration) {
        while !self.queue.lock().is_closed {
            thread::sleep(timeout / CHECKS_PER_TIMEOUT);
            for (number, slot) in slots.iter_mut().enumerate() {
                let expired = slot
                    .as_ref()
                    .and_then(|slot| slot.lock().take_if(|(began, _)| began.elapsed() > timeout));
                if let Some((_, on_timeout)) = expired {
                    *slot = None;
                    on_timeout();
                }
                if slot.is_none() {
                    let started = self.start_thread(number);
                    *slot = started
                        .inspect_err(
                            |error| tracing::error!(%error, "cannot replace a compute thread"),
                        )
                        .ok();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn threads_that_time_out_are_replaced_and_exit_later() {
        let pool = Pool::start(false, Duration::from_millis(20)).unwrap();
        let (timed_out, timeouts) = channel();
        // The last one starts only on a replacement.
        let holds = Vec::from_iter((0..=thread::available_parallelism().unwrap().get()).map(
            |_| {
                let ((hold, held), timed_out) = (channel::<()>(), timed_out.clone());
                let job = Box::new(move || assert!(held.recv().is_err()));
                pool.submit(Task {
                    job,
                    on_timeout: Some(Box::new(move || timed_out.send(()).unwrap())),
                })
                .unwrap();
                hold
            },
        ));
        for _ in &holds {
            timeouts.recv().unwrap();
        }
        let (done, results) = channel();
        pool.submit(Task {
            job: Box::new(move || done.send(()).unwrap()),
            on_timeout: None,
        })
        .unwrap();
        results.recv().unwrap();

        // This test, the watchdog and the threads hold the pool.
        let holders = 2 + holds.len() - 1;
        drop(holds);
        while Arc::strong_count(&pool) > holders {
            thread::yield_now();
        }
        pool.close();
    }
}
