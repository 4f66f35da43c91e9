//! The time limit of a rule.

use std::{
    cell::Cell,
    panic::{self, AssertUnwindSafe},
    thread,
    time::Duration,
};

use rustix::time::{ClockId, clock_gettime};

/// Reading the clock is a system call.
const STEPS_PER_CHECK: usize = 4096;
/// Resolved documents are walked recursively. Only the part that is used takes memory.
const STACK_BYTES: usize = 256 << 20;

/// Processor time, not elapsed time, so that a busy machine gives the same findings.
pub(crate) fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}

/// Runs recursive work on a thread of its own, and waits for it.
pub(crate) fn on_large_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, String> {
    thread::scope(|scope| {
        let thread = thread::Builder::new()
            .name("score".into())
            .stack_size(STACK_BYTES)
            .spawn_scoped(scope, work);
        let thread = thread.map_err(|error| format!("cannot start a thread: {error}"))?;
        Ok(thread
            .join()
            .unwrap_or_else(|cause| panic::resume_unwind(cause)))
    })
}

/// The work of a rule was abandoned.
#[derive(Debug)]
pub(crate) struct OutOfTime;

/// Interrupts the work of [`Budget::run`] by unwinding, because `jsonschema` cannot be cancelled in another way.
#[derive(Debug)]
pub(crate) struct Budget {
    deadline: Cell<Duration>,
    steps: Cell<usize>,
}

impl Budget {
    pub(crate) fn run<T>(limit: Duration, work: impl FnOnce(&Self) -> T) -> Result<T, OutOfTime> {
        let budget = Self {
            deadline: Cell::new(thread_time() + limit),
            steps: Cell::new(0),
        };
        panic::catch_unwind(AssertUnwindSafe(|| work(&budget))).map_err(|cause| {
            match cause.downcast() {
                Ok(out_of_time) => *out_of_time,
                Err(cause) => panic::resume_unwind(cause),
            }
        })
    }

    /// Counts steps of some nanoseconds each, and does not return once the time is over.
    pub(crate) fn spend(&self, steps: usize) {
        self.steps.set(self.steps.get().saturating_add(steps));
        if self.steps.get() >= STEPS_PER_CHECK {
            self.steps.set(0);
            self.check();
        }
    }

    /// Does not return if the time is over.
    pub(crate) fn check(&self) {
        if self.left().is_zero() {
            Self::abandon();
        }
    }

    pub(crate) fn abandon() -> ! {
        panic::resume_unwind(Box::new(OutOfTime))
    }

    pub(crate) fn left(&self) -> Duration {
        self.deadline.get().saturating_sub(thread_time())
    }

    /// Runs work that is not that of the rule, and does not count its time.
    pub(crate) fn exempt<T>(&self, work: impl FnOnce() -> T) -> T {
        let started = thread_time();
        let result = work();
        self.deadline
            .set(self.deadline.get() + thread_time().saturating_sub(started));
        result
    }
}
