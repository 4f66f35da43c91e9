//! Threads for work that would hold up a worker: all workers share them, and they start with the first job.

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

/// Jobs that wait at a time. Short ones come in bursts: the workers may have a request of each of hundreds of clients at the
/// same moment. Of long ones more would only time out.
const WAITING_MAX: usize = 1024;

/// Shortest time between two warnings about refused jobs: there may be thousands of them a second.
const WARN_EVERY: Duration = Duration::from_secs(10);

/// Does long work beside the workers. The threads end with the last job after it is dropped.
#[derive(Default)]
pub struct ComputeThreads {
    jobs: OnceLock<Option<SyncSender<Job>>>,
    warned: Mutex<Option<Instant>>,
}

impl ComputeThreads {
    /// Whether a refused job is to be logged.
    fn warns(&self, now: Instant) -> bool {
        let mut warned = self.warned.lock();
        let is_due = warned.is_none_or(|warned| now.duration_since(warned) >= WARN_EVERY);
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
        let jobs = self.jobs.get_or_init(|| match start() {
            Ok(jobs) => Some(jobs),
            Err(error) => {
                tracing::error!(%error, "threads for long work cannot be started");
                None
            }
        });
        let jobs = jobs.as_ref().ok_or(Overloaded)?;
        jobs.try_send(job).map_err(|_full| {
            if self.warns(Instant::now()) {
                tracing::warn!("requests fail because too much long work is waiting");
            }
            Overloaded
        })
    }
}

/// Starts a thread for each core.
fn start() -> io::Result<SyncSender<Job>> {
    let (sender, jobs) = sync_channel(WAITING_MAX);
    let jobs = Arc::new(Mutex::new(jobs));
    for number in 0..thread::available_parallelism()?.get() {
        let jobs = Arc::clone(&jobs);
        thread::Builder::new()
            .name(format!("compute-{number}"))
            .spawn(move || work(&jobs))?;
    }
    Ok(sender)
}

fn work(jobs: &Mutex<Receiver<Job>>) {
    loop {
        let next = jobs.lock().recv();
        let Ok(job) = next else { return };
        // Whoever waits for it is told by what the job drops.
        if catch_unwind(AssertUnwindSafe(job)).is_err() {
            tracing::error!("long work panicked");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn operators_hear_of_refused_jobs_now_and_then() {
        let (threads, now) = (ComputeThreads::default(), Instant::now());
        let moments = [0, 1, 9, 10, 11, 20].map(|second| now + Duration::from_secs(second));
        let warns = moments.map(|moment| threads.warns(moment));
        assert_eq!(warns, [true, false, false, true, false, true]);
    }

    #[test]
    fn work_goes_on_after_a_panic_and_is_refused_when_too_much_waits() {
        let threads = ComputeThreads::default();
        let count = thread::available_parallelism().unwrap().get();
        for _ in 0..count {
            threads.run(Box::new(|| panic!("a job"))).unwrap();
        }
        let (hold, held) = channel::<()>();
        let held = Arc::new(Mutex::new(held));
        let (begun, begins) = channel();
        for _ in 0..count {
            let (begun, held) = (begun.clone(), Arc::clone(&held));
            let job = move || {
                begun.send(()).unwrap();
                let _ = held.lock().recv();
            };
            threads.run(Box::new(job)).unwrap();
        }
        for _ in 0..count {
            begins.recv().unwrap();
        }
        let (done, results) = channel();
        for number in 0..WAITING_MAX {
            let done = done.clone();
            let job = move || done.send(number).unwrap();
            threads.run(Box::new(job)).unwrap();
        }
        assert_eq!(threads.run(Box::new(|| {})), Err(Overloaded));
        drop(hold);
        let done: usize = results.iter().take(WAITING_MAX).sum();
        let all: usize = (0..WAITING_MAX).sum();
        assert_eq!(done, all);
    }
}
