//! Runs scripts on threads that can be given up: what is built into the language never asks whether to go on, and no
//! thread can be stopped from outside.
//!
//! Whoever waits for a run that does not end goes on without it, and the thread is left to the script. A script that has
//! such a thread does not run until it ends, so that it costs its own API; all scripts together have a bound besides.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use thiserror::Error;

/// The threads of scripts of this process. An engine that can be stopped stops long before the wait is over, also on a busy
/// machine; each thread that is left may keep a core busy.
pub(super) static THREADS: Threads = Threads::new(Duration::from_secs(5), 8);

/// Why a run brought no value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum Unfinished {
    /// It is still under way, and nobody waits for it any more.
    #[error("the script cannot be stopped and was given up")]
    GivenUp,
    /// An earlier one is still under way.
    #[error("an earlier run of the script cannot be stopped and has not ended")]
    Held,
    /// Too many scripts are still under way.
    #[error("too many threads are held by scripts that cannot be stopped")]
    Exhausted,
    /// It panicked, or the system gave it no thread.
    #[error("the thread of the script failed")]
    Failed,
}

/// Starts a thread for each run and waits for it.
#[derive(Debug)]
pub(super) struct Threads {
    wait: Duration,
    left_max: usize,
    left: AtomicUsize,
}

/// How many threads are left to one script.
pub(super) type Left = Arc<AtomicUsize>;

impl Threads {
    /// Waits for each run at most for `wait`, and leaves at most `left_max` threads behind.
    pub(super) const fn new(wait: Duration, left_max: usize) -> Self {
        Self {
            wait,
            left_max,
            left: AtomicUsize::new(0),
        }
    }

    /// Runs `work` of the script that `own` counts for, and waits for its value.
    pub(super) fn run<T: Send + 'static>(
        &'static self,
        own: &Left,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        if own.load(Ordering::Relaxed) > 0 {
            return Err(Unfinished::Held);
        }
        if self.left.load(Ordering::Relaxed) >= self.left_max {
            return Err(Unfinished::Exhausted);
        }
        // Without a buffer: a value is either taken, or whoever sends it learns that nobody waits.
        let (sender, value) = sync_channel(0);
        let counts = Arc::clone(own);
        let thread = thread::Builder::new().name("script".to_owned());
        let started = thread.spawn(move || {
            let value = catch_unwind(AssertUnwindSafe(work));
            if sender.send(value).is_err() {
                counts.fetch_sub(1, Ordering::Relaxed);
                self.left.fetch_sub(1, Ordering::Relaxed);
            }
        });
        if started.is_err() {
            return Err(Unfinished::Failed);
        }
        match value.recv_timeout(self.wait) {
            Ok(Ok(value)) => Ok(value),
            Ok(Err(_)) | Err(RecvTimeoutError::Disconnected) => Err(Unfinished::Failed),
            Err(RecvTimeoutError::Timeout) => {
                // Before `value` is dropped, which tells the thread to count itself out.
                own.fetch_add(1, Ordering::Relaxed);
                self.left.fetch_add(1, Ordering::Relaxed);
                Err(Unfinished::GivenUp)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Sender, channel};

    use super::*;

    /// Work that ends when the sender is dropped.
    fn endless() -> (Sender<()>, impl FnOnce() + Send + 'static) {
        let (end, ended) = channel::<()>();
        let work = move || {
            let _ = ended.recv();
        };
        (end, work)
    }

    #[test]
    fn runs_that_do_not_end_are_held_against_their_script_then_against_all() {
        static THREADS: Threads = Threads::new(Duration::from_millis(20), 2);
        let (first, second, third) = (Left::default(), Left::default(), Left::default());
        let (end_first, work) = endless();
        assert_eq!(THREADS.run(&first, work), Err(Unfinished::GivenUp));
        assert_eq!(THREADS.run(&first, || ()), Err(Unfinished::Held));
        let (end_second, work) = endless();
        assert_eq!(THREADS.run(&second, work), Err(Unfinished::GivenUp));
        assert_eq!(THREADS.run(&third, || ()), Err(Unfinished::Exhausted));
        drop((end_first, end_second));
        while THREADS.left.load(Ordering::Relaxed) > 0 {
            thread::yield_now();
        }
        assert_eq!(first.load(Ordering::Relaxed), 0);
        assert_eq!(second.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn values_come_back_and_panics_stay_on_their_thread() {
        static THREADS: Threads = Threads::new(Duration::from_secs(60), 1);
        let own = Left::default();
        assert_eq!(THREADS.run(&own, || 1), Ok(1));
        let panicking = || -> u8 { panic!("an engine") };
        assert_eq!(THREADS.run(&own, panicking), Err(Unfinished::Failed));
        assert_eq!(THREADS.run(&own, || 2), Ok(2));
    }
}
