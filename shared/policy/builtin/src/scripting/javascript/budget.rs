//! The time that one run of a script may take.

use std::{
    cell::{Cell, OnceCell, RefCell},
    sync::Arc,
    time::Duration,
};

use rustix::time::{ClockId, clock_gettime};
use tidegate_expression::TimeAndRandom;

/// Maximum processor time of a script, so that a busy machine does not fail it. Few threads are available for scripts.
const TIME_MAX: Duration = Duration::from_millis(100);

/// A run with more processor time is slow.
pub(super) const FAST_RUN_MAX: Duration = Duration::from_millis(10);

/// Maximum number of interrupt polls, which occur about every ten thousand steps. This bound does
/// not depend on the clock.
const INTERRUPT_POLLS_MAX: u32 = 20_000;

/// Decides when the code in an engine must stop.
#[derive(Default)]
pub(super) struct Budget {
    started: RefCell<Option<Start>>,
    polls: Cell<u32>,
    /// Whether a poll has told the engine to stop.
    pub(super) was_interrupted: Cell<bool>,
    /// The HTTP calls for which the script waits, which ends its run.
    pub(super) calls: OnceCell<String>,
}

struct Start {
    clock: Arc<dyn TimeAndRandom>,
    nanos: u64,
    thread_time: Duration,
}

impl Budget {
    /// Begins a run on this thread.
    pub(super) fn start(&self, clock: &Arc<dyn TimeAndRandom>) {
        self.polls.set(0);
        self.was_interrupted.set(false);
        self.started.replace(Some(Start {
            clock: Arc::clone(clock),
            nanos: clock.nanos(),
            thread_time: thread_time(),
        }));
    }

    /// Counts a poll of the engine, and returns whether the run must stop.
    pub(super) fn poll(&self) -> bool {
        self.polls.set(self.polls.get() + 1);
        self.was_interrupted.set(self.is_used_up());
        self.was_interrupted.get()
    }

    pub(super) fn is_used_up(&self) -> bool {
        self.calls.get().is_some()
            || self.polls.get() > INTERRUPT_POLLS_MAX
            || self.has_taken(TIME_MAX)
    }

    pub(super) fn is_slow(&self) -> bool {
        self.has_taken(FAST_RUN_MAX)
    }

    /// Returns whether the run has used more processor time than `limit`.
    pub(super) fn has_taken(&self, limit: Duration) -> bool {
        self.started.borrow().as_ref().is_some_and(|start| {
            let elapsed = Duration::from_nanos(start.clock.nanos().saturating_sub(start.nanos));
            // Reading the processor time is a system call.
            elapsed > limit && thread_time().saturating_sub(start.thread_time) > limit
        })
    }
}

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}
