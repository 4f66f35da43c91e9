//! The health status of one endpoint, and its transitions.

use std::{
    fmt::Debug,
    sync::atomic::{AtomicU8, AtomicU32, AtomicU64, Ordering},
};

use parking_lot::Mutex;
use tidegate_model::api::HealthCheckRule;

use super::probe::HealthCheck;

/// Health status of an endpoint. Only [`HealthStatus::Down`] removes it from load balancing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum HealthStatus {
    /// Healthy; the initial status.
    Up,
    /// Recent checks failed, but fewer than the failure threshold.
    TransitionallyDown,
    /// Unhealthy.
    Down,
    /// Was down; recent checks succeeded, but fewer than the success threshold.
    TransitionallyUp,
}

impl HealthStatus {
    /// Returns the name used in reports and metrics.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Up => "UP",
            Self::TransitionallyDown => "TRANSITIONALLY_DOWN",
            Self::Down => "DOWN",
            Self::TransitionallyUp => "TRANSITIONALLY_UP",
        }
    }

    fn from_u8(number: u8) -> Self {
        match number {
            1 => Self::TransitionallyDown,
            2 => Self::Down,
            3 => Self::TransitionallyUp,
            _ => Self::Up,
        }
    }
}

/// The health state of one endpoint, and its check. One task writes, all workers read.
#[derive(Debug)]
pub struct EndpointHealth {
    /// Schedule and thresholds.
    pub(crate) rule: HealthCheckRule,
    /// The probe.
    pub(crate) check: Box<dyn HealthCheck>,
    status: AtomicU8,
    /// Equal results in a row since the status changed.
    streak: AtomicU32,
    /// Time of the last status change, in Unix milliseconds; 0 before the first check.
    pub(crate) since_ms: AtomicU64,
    /// Error message of the last failed check.
    pub(crate) last_error: Mutex<String>,
}

impl EndpointHealth {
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

    /// Inherits the state of the same endpoint from the previous configuration, so that a
    /// deployment does not revive one that is down.
    pub(crate) fn inherit(&self, before: &Self) {
        // Results of a different check do not apply.
        if !self.check.is_equivalent(&*before.check) {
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

    /// Returns the current status.
    #[must_use]
    pub fn status(&self) -> HealthStatus {
        HealthStatus::from_u8(self.status.load(Ordering::Relaxed))
    }

    /// Whether the endpoint may receive requests. A down endpoint is used again after its first
    /// successful check, as in Gravitee, where only `DOWN` removes it.
    pub(crate) fn is_usable(&self) -> bool {
        self.status() != HealthStatus::Down
    }

    /// Records the result of a check at `now_ms`; returns the status before and after. Call it from
    /// one task only.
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
