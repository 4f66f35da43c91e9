//! Limits of an evaluation or transformation, and the counter that enforces them.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::error::TransformError;
use crate::evaluate::Outcome;

/// The clock is read once for so many steps.
const STEPS_PER_LOOK: u64 = 4096;

/// Bounds of a transformation.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Parts of the source read, nodes looked at, values made and instructions run, about.
    pub steps: u64,
    /// Templates within templates.
    pub depth: usize,
    /// Bytes of the result, and of all values with content together.
    pub bytes: usize,
    /// Time for all of it.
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

/// The work done so far.
#[derive(Debug)]
pub struct Work {
    steps_max: u64,
    time_max: Duration,
    started: Instant,
    steps: Cell<u64>,
}

impl Work {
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
    pub fn charge(&self, steps: u64) -> Outcome<()> {
        let before = self.steps.get();
        let after = before.saturating_add(steps);
        self.steps.set(after);
        if after > self.steps_max {
            return Err(TransformError::Limit("work"));
        }
        let is_time_to_look = before / STEPS_PER_LOOK != after / STEPS_PER_LOOK;
        if is_time_to_look && self.started.elapsed() > self.time_max {
            return Err(TransformError::Limit("time"));
        }
        Ok(())
    }
}
