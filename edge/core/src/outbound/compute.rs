//! Thread pool for CPU-heavy work that would block a worker. All workers share it; it starts with
//! the first job.

use std::{
    fmt,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tidegate_policy::{Compute, Job, Overloaded, ScriptId};

use super::compute_pool::Pool;

/// Minimum interval between warnings about rejected jobs: there may be thousands a second.
const WARN_INTERVAL: Duration = Duration::from_secs(10);

/// Runs CPU-heavy jobs off the workers. After it is dropped, the threads exit once the last job
/// finishes.
#[derive(Default)]
pub struct ComputeThreads {
    pool: OnceLock<Option<Arc<Pool>>>,
    warned: Mutex<Option<Instant>>,
    has_low_priority: bool,
}

impl ComputeThreads {
    /// Its threads get less of a busy processor than the workers.
    #[must_use]
    pub fn with_low_priority() -> Self {
        Self {
            pool: OnceLock::new(),
            warned: Mutex::default(),
            has_low_priority: true,
        }
    }

    fn submit(&self, script: Option<ScriptId>, job: Job) -> Result<(), Overloaded> {
        let pool = self.pool.get_or_init(|| {
            let started = Pool::start(self.has_low_priority);
            started
                .inspect_err(|error| tracing::error!(%error, "cannot start the compute threads"))
                .ok()
        });
        pool.as_ref()
            .ok_or(Overloaded)?
            .submit(script, job)
            .inspect_err(|_full| {
                if self.should_warn(Instant::now()) {
                    tracing::warn!("rejecting requests: the compute queue is full");
                }
            })
    }

    /// Whether a rejected job should be logged now.
    fn should_warn(&self, now: Instant) -> bool {
        let mut warned = self.warned.lock();
        let is_due = warned.is_none_or(|warned| now.duration_since(warned) >= WARN_INTERVAL);
        if is_due {
            *warned = Some(now);
        }
        is_due
    }
}

impl fmt::Debug for ComputeThreads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ComputeThreads").finish_non_exhaustive()
    }
}

impl Compute for ComputeThreads {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        self.submit(None, job)
    }

    fn run_for(&self, script: ScriptId, job: Job) -> Result<(), Overloaded> {
        self.submit(Some(script), job)
    }
}

impl Drop for ComputeThreads {
    fn drop(&mut self) {
        if let Some(Some(pool)) = self.pool.get() {
            pool.close();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc::channel, thread};

    use super::{super::fair_queue::QUEUED_MAX, *};

    #[test]
    fn rejection_warnings_are_rate_limited() {
        let (threads, now) = (ComputeThreads::default(), Instant::now());
        let moments = [0, 1, 9, 10, 11, 20].map(|second| now + Duration::from_secs(second));
        let warns = moments.map(|moment| threads.should_warn(moment));
        assert_eq!(warns, [true, false, false, true, false, true]);
    }

    #[test]
    fn survives_panic_and_rejects_when_full() {
        let threads = ComputeThreads::default();
        let count = thread::available_parallelism().unwrap().get();
        for _ in 0..count {
            threads.run(Box::new(|| panic!("a job"))).unwrap();
        }
        let (hold, held) = channel::<()>();
        let held = Arc::new(Mutex::new(held));
        let (started, begins) = channel();
        for _ in 0..count {
            let (started, held) = (started.clone(), Arc::clone(&held));
            let job = move || {
                started.send(()).unwrap();
                let _ = held.lock().recv();
            };
            threads.run(Box::new(job)).unwrap();
        }
        for _ in 0..count {
            begins.recv().unwrap();
        }
        let (done, results) = channel();
        for number in 0..QUEUED_MAX {
            let done = done.clone();
            let job = move || done.send(number).unwrap();
            threads.run(Box::new(job)).unwrap();
        }
        assert_eq!(threads.run(Box::new(|| {})), Err(Overloaded));
        drop(hold);
        let done: usize = results.iter().take(QUEUED_MAX).sum();
        let all: usize = (0..QUEUED_MAX).sum();
        assert_eq!(done, all);
    }
}
