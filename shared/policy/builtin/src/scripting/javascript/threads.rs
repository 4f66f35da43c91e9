//! Runs scripts on threads that can be abandoned. Native built-ins never poll for interrupts, and a
//! thread cannot be killed.
//!
//! If a run times out, the caller continues and abandons the thread. That script does not run again
//! until the thread exits, so it affects only its own API. The total number of abandoned threads is
//! also limited.

use std::{
    cell::Cell,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
        mpsc::{RecvTimeoutError, Sender, channel, sync_channel},
    },
    thread,
    time::Duration,
};

use thiserror::Error;
use tidegate_policy::Job;

/// The process's script threads. An interruptible script stops long before the timeout, even on a
/// busy machine. Each abandoned thread may keep a core busy.
pub(super) static THREADS: Threads = Threads::new(Duration::from_secs(5), 8);

/// Why a run produced no value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum ScriptRunError {
    /// The run timed out and was abandoned.
    #[error("the script could not be interrupted and was abandoned")]
    Abandoned,
    /// An earlier, abandoned run of this script is still running.
    #[error("an abandoned run of the script is still running")]
    StillRunning,
    /// Too many abandoned runs are still running.
    #[error("too many abandoned script threads")]
    Exhausted,
    /// The run panicked, or its thread could not be spawned.
    #[error("the script thread failed")]
    Failed,
}

thread_local! {
    /// The queue of the thread that runs scripts for this one. That thread exits once the queue is dropped.
    static RUNNER: Cell<Option<Sender<Job>>> = const { Cell::new(None) };
}

fn start_runner() -> Result<Sender<Job>, ScriptRunError> {
    let (queue, jobs) = channel::<Job>();
    let thread = thread::Builder::new().name("script".to_owned());
    let started = thread.spawn(move || jobs.iter().for_each(|job| job()));
    started
        .map(|_| queue)
        .map_err(|_error| ScriptRunError::Failed)
}

/// Runs each script on a second thread of its caller, and waits for it. A timeout or a panic replaces that thread.
#[derive(Debug)]
pub(super) struct Threads {
    timeout: Duration,
    abandoned_max: usize,
    abandoned: AtomicUsize,
}

/// Number of abandoned threads of one script.
pub(super) type AbandonedCount = Arc<AtomicUsize>;

impl Threads {
    /// Waits up to `timeout` for each run, and allows at most `abandoned_max` abandoned threads.
    pub(super) const fn new(timeout: Duration, abandoned_max: usize) -> Self {
        Self {
            timeout,
            abandoned_max,
            abandoned: AtomicUsize::new(0),
        }
    }

    /// Runs `work` and waits for its value. `script_abandoned` is the counter of its script.
    pub(super) fn run<T: Send + 'static>(
        &'static self,
        script_abandoned: &AbandonedCount,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ScriptRunError> {
        if script_abandoned.load(Ordering::Relaxed) > 0 {
            return Err(ScriptRunError::StillRunning);
        }
        if self.abandoned.load(Ordering::Relaxed) >= self.abandoned_max {
            return Err(ScriptRunError::Exhausted);
        }
        // A rendezvous channel: the value is either received, or the sender learns that the run was
        // abandoned.
        let (sender, value) = sync_channel(0);
        let counts = Arc::clone(script_abandoned);
        let runner = RUNNER.take().map_or_else(start_runner, Ok)?;
        let started = runner.send(Box::new(move || {
            let value = catch_unwind(AssertUnwindSafe(work));
            if sender.send(value).is_err() {
                counts.fetch_sub(1, Ordering::Relaxed);
                self.abandoned.fetch_sub(1, Ordering::Relaxed);
            }
        }));
        if started.is_err() {
            return Err(ScriptRunError::Failed);
        }
        match value.recv_timeout(self.timeout) {
            Ok(Ok(value)) => {
                RUNNER.set(Some(runner));
                Ok(value)
            }
            Ok(Err(_)) | Err(RecvTimeoutError::Disconnected) => Err(ScriptRunError::Failed),
            Err(RecvTimeoutError::Timeout) => {
                // Increment before `value` is dropped, which makes the thread decrement the
                // counters.
                script_abandoned.fetch_add(1, Ordering::Relaxed);
                self.abandoned.fetch_add(1, Ordering::Relaxed);
                Err(ScriptRunError::Abandoned)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Work that finishes when the sender is dropped.
    fn endless() -> (Sender<()>, impl FnOnce() + Send + 'static) {
        let (end, ended) = channel::<()>();
        let work = move || {
            let _ = ended.recv();
        };
        (end, work)
    }

    #[test]
    fn abandoned_runs_block_their_script_then_all_scripts() {
        static THREADS: Threads = Threads::new(Duration::from_millis(20), 2);
        let (first, second, third) = (
            AbandonedCount::default(),
            AbandonedCount::default(),
            AbandonedCount::default(),
        );
        let (end_first, work) = endless();
        assert_eq!(THREADS.run(&first, work), Err(ScriptRunError::Abandoned));
        assert_eq!(
            THREADS.run(&first, || ()),
            Err(ScriptRunError::StillRunning)
        );
        let (end_second, work) = endless();
        assert_eq!(THREADS.run(&second, work), Err(ScriptRunError::Abandoned));
        assert_eq!(THREADS.run(&third, || ()), Err(ScriptRunError::Exhausted));
        drop((end_first, end_second));
        while THREADS.abandoned.load(Ordering::Relaxed) > 0 {
            thread::yield_now();
        }
        assert_eq!(first.load(Ordering::Relaxed), 0);
        assert_eq!(second.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn returns_values_and_contains_panics() {
        static THREADS: Threads = Threads::new(Duration::from_secs(60), 1);
        let script_abandoned = AbandonedCount::default();
        assert_eq!(THREADS.run(&script_abandoned, || 1), Ok(1));
        let panicking = || -> u8 { panic!("an engine") };
        assert_eq!(
            THREADS.run(&script_abandoned, panicking),
            Err(ScriptRunError::Failed)
        );
        assert_eq!(THREADS.run(&script_abandoned, || 2), Ok(2));
    }
}
