//! Timestamped event log of a run, printed live or on failure.

use std::{
    fmt,
    io::{self, Write as _},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Instant,
};

/// Maximum number of different violations stored, since one bug tends to cause many.
const VIOLATIONS_MAX: usize = 20;

/// The event log of one run.
#[derive(Debug)]
pub struct Timeline {
    started_at: Instant,
    is_verbose: bool,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    lines: Vec<String>,
    faults: u64,
    violations: Vec<String>,
    violated: u64,
}

/// Snapshot of a timeline.
#[derive(Debug, Clone, Default)]
pub struct TimelineSummary {
    /// All events, in order.
    pub lines: Vec<String>,
    /// Faults injected.
    pub faults: u64,
    /// The first invariant violations.
    pub violations: Vec<String>,
    /// Total number of violations.
    pub violated: u64,
}

impl Timeline {
    /// Starts a timeline. With `is_verbose`, every line is printed immediately.
    #[must_use]
    pub fn start(is_verbose: bool) -> Self {
        Self {
            started_at: Instant::now(),
            is_verbose,
            inner: Mutex::default(),
        }
    }

    /// Records an event.
    pub fn note(&self, event: impl fmt::Display) {
        self.add(&mut self.inner(), &event);
    }

    /// Records an injected fault.
    pub fn fault(&self, event: impl fmt::Display) {
        let mut inner = self.inner();
        inner.faults += 1;
        self.add(&mut inner, &event);
    }

    /// Records an invariant violation.
    pub fn violation(&self, event: String) {
        let mut inner = self.inner();
        inner.violated += 1;
        if inner.violations.len() < VIOLATIONS_MAX && !inner.violations.contains(&event) {
            self.add(&mut inner, &format_args!("VIOLATED: {event}"));
            inner.violations.push(event);
        }
    }

    /// Returns the events so far.
    #[must_use]
    pub fn summary(&self) -> TimelineSummary {
        let inner = self.inner();
        TimelineSummary {
            lines: inner.lines.clone(),
            faults: inner.faults,
            violations: inner.violations.clone(),
            violated: inner.violated,
        }
    }

    fn add(&self, inner: &mut Inner, event: &dyn fmt::Display) {
        let line = format!("{:7.2} s  {event}", self.started_at.elapsed().as_secs_f64());
        if self.is_verbose {
            // The run continues even if stdout is closed.
            let _ = writeln!(io::stdout().lock(), "{line}");
        }
        inner.lines.push(line);
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
