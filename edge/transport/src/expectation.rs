//! `Expect: 100-continue` (RFC 9110 §10.1.1), shared by the client's connection and the upstream's.
//!
//! Reading a request body sends `100 Continue`. An upstream request that forwards the expectation defers that, so that
//! the upstream can reject an upload before the client sends it.

use std::{cell::Cell, fmt, task::Context, time::Duration};

use crate::timers::Deadline;

/// The expectation of one request.
pub(crate) struct Expectation {
    state: Cell<State>,
    /// Ends the deferral, because upstreams may ignore the expectation.
    deadline: Deadline,
    timeout: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waiting,
    Deferred,
    Resolved,
}

impl Expectation {
    /// A client waits; `timeout` limits a deferral.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            state: Cell::new(State::Waiting),
            deadline: Deadline::new(),
            timeout,
        }
    }

    /// Leaves the decision to the upstream. Returns `false` if the client no longer waits for one.
    pub(crate) fn defer(&self) -> bool {
        if self.state.get() == State::Resolved {
            return false;
        }
        self.state.set(State::Deferred);
        self.deadline.arm(self.timeout);
        true
    }

    /// Ends the deferral and prevents another. Returns whether there was one, so that none of the body has been read.
    pub(crate) fn resolve(&self) -> bool {
        self.deadline.disarm();
        self.state.replace(State::Resolved) == State::Deferred
    }

    /// Whether `100 Continue` must not be sent yet; the task is woken when the deferral times out.
    pub(crate) fn is_deferred(&self, cx: &Context<'_>) -> bool {
        self.state.get() == State::Deferred && self.deadline.poll_expired(cx).is_pending()
    }
}

impl fmt::Debug for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.get().fmt(f)
    }
}
