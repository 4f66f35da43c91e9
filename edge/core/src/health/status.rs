//! The health status of one endpoint, and its transitions.

use std::{
    fmt::Debug,
    sync::atomic::{AtomicU8, AtomicU32, AtomicU64, Ordering},
};

use parking_lot::Mutex;
use tidegate_model::api::HealthCheckRule;

use super::probe::HealthCheck;

/// What is known of an endpoint. Only [`HealthStatus::Down`] keeps requests away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum HealthStatus {
    /// Alive; every endpoint begins so.
    Up,
    /// The last checks failed, too few to give it up.
    TransitionallyDown,
    /// Given up.
    Down,
    /// Given up, and the last checks succeeded, too few to trust it.
    TransitionallyUp,
}

impl HealthStatus {
    /// As people and metrics read it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Up => "UP",
            Self::TransitionallyDown => "TRANSITIONALLY_DOWN",
            Self::Down => "DOWN",
            Self::TransitionallyUp => "TRANSITIONALLY_UP",
        }
    }

    fn of(number: u8) -> Self {
        match number {
            1 => Self::TransitionallyDown,
            2 => Self::Down,
            3 => Self::TransitionallyUp,
            _ => Self::Up,
        }
    }
}

/// The health of one endpoint, with the check that finds it out. One task writes, all workers read.
#[derive(Debug)]
pub struct CheckedHealth {
    /// When it is found out, and how many results change it.
    pub(crate) rule: HealthCheckRule,
    /// How it is found out.
    pub(crate) check: Box<dyn HealthCheck>,
    status: AtomicU8,
    /// Equal results in a row since the status changed.
    streak: AtomicU32,
    /// When the status became what it is, Unix milliseconds; 0 before the first check.
    pub(super) since_ms: AtomicU64,
    /// Why the last check that failed did so, for people.
    pub(super) last_error: Mutex<String>,
}

impl CheckedHealth {
    /// An endpoint that was not checked yet counts as alive.
    #[must_use]
    pub fn new(rule: HealthCheckRule, check: impl HealthCheck) -> Self {
        Self {
            rule,
            check: Box::new(check),
            status: AtomicU8::new(HealthStatus::Up as u8),
            streak: AtomicU32::new(0),
            since_ms: AtomicU64::new(0),
            last_error: Mutex::default(),
        }
    }

    /// Takes over what was found out about the same endpoint, so that a deployment does not revive one that is down.
    pub(crate) fn recall(&self, before: &Self) {
        // What another question found out says nothing about this one.
        if !self.check.asks_like(&*before.check) {
            return;
        }
        let status = before.status.load(Ordering::Relaxed);
        self.status.store(status, Ordering::Relaxed);
        let streak = before.streak.load(Ordering::Relaxed);
        self.streak.store(streak, Ordering::Relaxed);
        let since_ms = before.since_ms.load(Ordering::Relaxed);
        self.since_ms.store(since_ms, Ordering::Relaxed);
        self.last_error.lock().clone_from(&before.last_error.lock());
    }

    /// What the last checks found.
    #[must_use]
    pub fn status(&self) -> HealthStatus {
        HealthStatus::of(self.status.load(Ordering::Relaxed))
    }

    /// Whether requests may go there. A fallen endpoint whose first check succeeds is tried again, as in
    /// the reference, where only `DOWN` removes it.
    pub(crate) fn is_usable(&self) -> bool {
        self.status() != HealthStatus::Down
    }

    /// Takes a result of `now_ms`, or why there is none; returns the status before and after it. Call it from one
    /// task only.
    pub(crate) fn record(
        &self,
        result: Result<(), String>,
        now_ms: u64,
    ) -> (HealthStatus, HealthStatus) {
        let is_success = result.is_ok();
        let before = self.status();
        let streak = self.streak.load(Ordering::Relaxed) + 1;
        let (after, streak) = match (before, is_success) {
            (HealthStatus::Up, true) => (HealthStatus::Up, 0),
            (HealthStatus::Down, false) => (HealthStatus::Down, 0),
            (HealthStatus::TransitionallyDown, true) => (HealthStatus::Up, 0),
            (HealthStatus::TransitionallyUp, false) => (HealthStatus::Down, 0),
            (HealthStatus::Up | HealthStatus::TransitionallyDown, false) => {
                if streak >= self.rule.failure_threshold {
                    (HealthStatus::Down, 0)
                } else {
                    (HealthStatus::TransitionallyDown, streak)
                }
            }
            (HealthStatus::Down | HealthStatus::TransitionallyUp, true) => {
                if streak >= self.rule.success_threshold {
                    (HealthStatus::Up, 0)
                } else {
                    (HealthStatus::TransitionallyUp, streak)
                }
            }
        };
        self.streak.store(streak, Ordering::Relaxed);
        self.status.store(after as u8, Ordering::Relaxed);
        if before != after || self.since_ms.load(Ordering::Relaxed) == 0 {
            self.since_ms.store(now_ms, Ordering::Relaxed);
        }
        if let Err(cause) = result {
            *self.last_error.lock() = cause;
        }
        (before, after)
    }
}
