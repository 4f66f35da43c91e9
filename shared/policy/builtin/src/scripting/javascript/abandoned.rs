//! Limits the runs that have timed out and still hold a thread. Native built-ins never poll for interrupts, and a thread
//! cannot be killed.
//!
//! A script with such a run does not run again until it finishes, so the script affects only its own API.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
};

/// Maximum abandoned runs of the process. Each may keep a core busy.
const ABANDONED_MAX: usize = 8;

/// The abandoned runs of all scripts.
pub(super) static ALL_ABANDONED: AtomicUsize = AtomicUsize::new(0);

/// Number of abandoned runs of one script.
pub(super) type AbandonedCount = Arc<AtomicUsize>;

/// A run of a script. Once abandoned, it is counted until it is dropped.
#[derive(Debug)]
pub(super) struct Run {
    of_script: AbandonedCount,
    of_all: &'static AtomicUsize,
    is_abandoned: AtomicBool,
}

impl Run {
    pub(super) fn new(of_script: &AbandonedCount, of_all: &'static AtomicUsize) -> Self {
        Self {
            of_script: Arc::clone(of_script),
            of_all,
            is_abandoned: AtomicBool::new(false),
        }
    }

    /// Fails if abandoned runs forbid this one to begin.
    pub(super) fn admit(&self) -> Result<(), &'static str> {
        if self.of_script.load(Relaxed) > 0 {
            return Err("an abandoned run of the script is still running");
        }
        if self.of_all.load(Relaxed) >= ABANDONED_MAX {
            return Err("too many abandoned script threads");
        }
        Ok(())
    }

    pub(super) fn abandon(&self) {
        if !self.is_abandoned.swap(true, Relaxed) {
            self.of_script.fetch_add(1, Relaxed);
            self.of_all.fetch_add(1, Relaxed);
        }
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if *self.is_abandoned.get_mut() {
            self.of_script.fetch_sub(1, Relaxed);
            self.of_all.fetch_sub(1, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn abandoned_runs_block_their_script_then_all_scripts() {
        static ALL: AtomicUsize = AtomicUsize::new(0);
        let (stuck, other) = (AbandonedCount::default(), AbandonedCount::default());
        let admitted = || [&stuck, &other].map(|script| Run::new(script, &ALL).admit().is_ok());
        let runs = Vec::from_iter((0..ABANDONED_MAX).map(|_| Run::new(&stuck, &ALL)));
        assert_eq!(admitted(), [true, true]);
        runs[0].abandon();
        assert_eq!(admitted(), [false, true]);
        runs.iter().for_each(Run::abandon);
        assert_eq!(admitted(), [false, false]);
        drop(runs);
        assert_eq!(admitted(), [true, true]);
    }
}
