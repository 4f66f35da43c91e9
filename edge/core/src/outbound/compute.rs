//! Thread pool for CPU-heavy work that would block a worker. All workers share it; it starts with
//! the first job.

use std::{
    fmt, io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, OnceLock,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
    thread,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tidegate_policy::{Compute, Job, Overloaded};

/// Maximum queued jobs. Short jobs come in bursts, since the workers may hold a request from each
/// of hundreds of clients at once. With long jobs, a deeper queue would only cause timeouts.
const QUEUED_MAX: usize = 1024;

/// A third of a worker's share. With much less, a script that keeps its time limit would be abandoned on a busy edge.
const LOW_PRIORITY_NICENESS: i32 = 5;

/// Minimum interval between warnings about rejected jobs: there may be thousands a second.
const WARN_INTERVAL: Duration = Duration::from_secs(10);

/// Runs CPU-heavy jobs off the workers. After it is dropped, the threads exit once the last job
/// finishes.
#[derive(Default)]
pub struct ComputeThreads {
    jobs: OnceLock<Option<SyncSender<Job>>>,
    warned: Mutex<Option<Instant>>,
    has_low_priority: bool,
}

impl ComputeThreads {
    /// Its threads, and those that they start, get less of a busy processor than the workers.
    #[must_use]
    pub fn with_low_priority() -> Self {
        Self {
            has_low_priority: true,
            ..Self::default()
        }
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
        let jobs = self
            .jobs
            .get_or_init(|| match start(self.has_low_priority) {
                Ok(jobs) => Some(jobs),
                Err(error) => {
                    tracing::error!(%error, "cannot start the compute threads");
                    None
                }
            });
        let jobs = jobs.as_ref().ok_or(Overloaded)?;
        jobs.try_send(job).map_err(|_full| {
            if self.should_warn(Instant::now()) {
                tracing::warn!("rejecting requests: the compute queue is full");
            }
            Overloaded
        })
    }
}

/// Starts a thread for each core.
fn start(has_low_priority: bool) -> io::Result<SyncSender<Job>> {
    let (sender, jobs) = sync_channel(QUEUED_MAX);
    let jobs = Arc::new(Mutex::new(jobs));
    for number in 0..thread::available_parallelism()?.get() {
        let jobs = Arc::clone(&jobs);
        thread::Builder::new()
            .name(format!("compute-{number}"))
            .spawn(move || {
                // Only Linux keeps this value for each thread.
                if has_low_priority
                    && cfg!(target_os = "linux")
                    && let Err(error) = rustix::process::nice(LOW_PRIORITY_NICENESS)
                {
                    tracing::warn!(%error, "cannot lower the priority of a compute thread");
                }
                work(&jobs);
            })?;
    }
    Ok(sender)
}

fn work(jobs: &Mutex<Receiver<Job>>) {
    loop {
        let next = jobs.lock().recv();
        let Ok(job) = next else { return };
        // The waiter is notified when the job's state is dropped.
        if catch_unwind(AssertUnwindSafe(job)).is_err() {
            tracing::error!("compute job panicked");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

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
