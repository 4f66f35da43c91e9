//! Limits of an evaluation or transformation, and the counter that enforces them.

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use crate::error::{TransformError, TransformResult};

/// Number of steps between clock checks.
const STEPS_PER_CLOCK_CHECK: u64 = 4096;

/// Limits of a transformation.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Approximate maximum work: source events, visited nodes, created values and executed
    /// instructions.
    pub steps: u64,
    /// Maximum template nesting depth.
    pub depth: usize,
    /// Maximum size in bytes of the result and all result tree fragments together.
    pub bytes: usize,
    /// Maximum total time.
    pub time: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            steps: 20_000_000,
            depth: 1_000,
            bytes: 16 * 1024 * 1024,
            time: Duration::from_millis(1_000),
        }
    }
}

/// Tracks work and time against their limits.
#[derive(Debug)]
pub struct WorkBudget {
    steps_max: u64,
    time_max: Duration,
    started: Instant,
    steps: Cell<u64>,
}

impl WorkBudget {
    /// Starts counting steps and time.
    pub fn new(limits: &Limits) -> Self {
        Self {
            steps_max: limits.steps,
            time_max: limits.time,
            started: Instant::now(),
            steps: Cell::new(0),
        }
    }

    /// Counts steps.
    ///
    /// # Errors
    /// The step limit or the time limit is exceeded.
    pub fn charge(&self, steps: u64) -> TransformResult<()> {
        let before = self.steps.get();
        let after = before.saturating_add(steps);
        self.steps.set(after);
        if after > self.steps_max {
            return Err(TransformError::Limit("work"));
        }
        let should_check_clock = before / STEPS_PER_CLOCK_CHECK != after / STEPS_PER_CLOCK_CHECK;
        if should_check_clock && self.started.elapsed() > self.time_max {
            return Err(TransformError::Limit("time"));
        }
        Ok(())
    }
}
