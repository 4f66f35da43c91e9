//! Failover of an API: retries, and the circuit breaker around them. Source: Gravitee APIM 4.6.

use std::{
    collections::HashMap,
    sync::atomic::{AtomicUsize, Ordering},
    time::{Duration, Instant},
};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_edge_transport::time_limit::TimeLimit;
use tidegate_model::api::Failover as Definition;

/// Maximum number of circuits, which exist only for callers whose last call failed. At the limit,
/// closed circuits are evicted; if all are open, new callers get none. This bounds the memory that
/// many addresses can consume.
const CIRCUITS_MAX: usize = 10_000;

/// Minimum interval between sweeps, which scan all circuits under the lock.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// A trial call that is a long upload or a long poll must not keep all other calls out.
const TRIAL_MAX: Duration = Duration::from_secs(60);

/// Failover, shared by all workers.
#[derive(Debug)]
pub struct Failover {
    /// Attempts after the first.
    pub retries_max: u32,
    /// Time to the response head after which an attempt has failed.
    pub slow_call: TimeLimit,
    /// Whether each caller has a circuit of its own.
    pub is_per_caller: bool,
    /// Whether a request with a method that is not idempotent is retried only if it was never sent.
    pub is_idempotent_only: bool,
    breaker: Breaker,
}

impl Failover {
    /// Compiles the definition's settings; `None` if failover is off.
    #[must_use]
    pub fn compile(definition: Option<&Definition>) -> Option<Self> {
        let definition = definition.filter(|failover| failover.enabled)?;
        Some(Self {
            retries_max: definition.max_retries,
            slow_call: TimeLimit::new(
                "failover.slowCallDuration",
                millis(definition.slow_call_duration_ms),
            ),
            is_per_caller: definition.per_subscription,
            is_idempotent_only: definition.idempotent_only,
            breaker: Breaker {
                failures_max: definition.max_failures,
                open_for: millis(definition.open_state_duration_ms),
                trial_max: millis(definition.slow_call_duration_ms)
                    .saturating_mul(definition.max_retries.saturating_add(1))
                    .min(TRIAL_MAX),
                circuits: Mutex::default(),
                failing: AtomicUsize::new(0),
            },
        })
    }

    /// Returns settings that repeat any method, and whose circuit never rejects a call.
    pub(crate) fn without_circuit(retries_max: u32, slow_call: TimeLimit) -> Self {
        Self {
            retries_max,
            slow_call,
            is_per_caller: false,
            is_idempotent_only: false,
            breaker: Breaker {
                failures_max: u32::MAX,
                open_for: Duration::ZERO,
                trial_max: Duration::ZERO,
                circuits: Mutex::default(),
                failing: AtomicUsize::new(0),
            },
        }
    }

    /// Admits a call; `None` while the caller's circuit is open.
    pub(crate) fn admit(&self, caller: String) -> Option<Permit<'_>> {
        self.breaker.admit(caller, Instant::now())
    }
}

fn millis(millis: u32) -> Duration {
    Duration::from_millis(u64::from(millis))
}

/// One circuit per caller. A closed circuit whose last call succeeded is not stored at all.
#[derive(Debug)]
struct Breaker {
    /// The count window, of which all must be failures.
    failures_max: u32,
    open_for: Duration,
    /// How long a trial keeps other calls out. A request that streams can take longer than all its attempts may.
    trial_max: Duration,
    circuits: Mutex<Circuits>,
    /// Number of circuits: while nothing fails, no lock is taken.
    failing: AtomicUsize,
}

#[derive(Debug, Default)]
struct Circuits {
    by_caller: HashMap<Box<str>, Circuit, RandomState>,
    /// Time of the last sweep.
    swept: Option<Instant>,
}

impl Circuits {
    /// Returns the circuit of a caller whose call failed; `None` if the table is full.
    fn get_or_insert(&mut self, caller: &str, now: Instant) -> Option<&mut Circuit> {
        let is_full = self.by_caller.len() >= CIRCUITS_MAX;
        if is_full && !self.by_caller.contains_key(caller) {
            let swept_recently = self.swept.is_some_and(|at| now < at + SWEEP_INTERVAL);
            if swept_recently {
                return None;
            }
            self.swept = Some(now);
            self.by_caller.retain(|_, circuit| circuit.is_blocking(now));
            if self.by_caller.len() >= CIRCUITS_MAX {
                return None;
            }
        }
        let circuit = self.by_caller.entry(caller.into());
        Some(circuit.or_insert(Circuit::Closed(0)))
    }
}

#[derive(Debug)]
enum Circuit {
    /// Failures in a row, fewer than the window.
    Closed(u32),
    /// Calls are rejected until this time.
    Open(Instant),
    /// Half-open: one trial call is in flight, and no other starts before this time.
    HalfOpen(Instant),
}

impl Circuit {
    /// Whether it currently rejects calls.
    fn is_blocking(&self, now: Instant) -> bool {
        match self {
            Circuit::Closed(_) => false,
            Circuit::Open(until) | Circuit::HalfOpen(until) => *until > now,
        }
    }
}

/// An admitted call. Dropping it records its result.
#[derive(Debug)]
pub(crate) struct Permit<'a> {
    breaker: &'a Breaker,
    caller: String,
    is_trial: bool,
    /// `None` leaves the circuit unchanged.
    pub(crate) has_failed: Option<bool>,
}

impl Breaker {
    fn admit(&self, caller: impl Into<String>, now: Instant) -> Option<Permit<'_>> {
        let (caller, mut is_trial): (String, _) = (caller.into(), false);
        if self.failing.load(Ordering::Acquire) > 0
            && let Some(circuit) = self.circuits.lock().by_caller.get_mut(caller.as_str())
        {
            match circuit {
                Circuit::Closed(_) => {}
                Circuit::Open(until) | Circuit::HalfOpen(until) if *until <= now => {
                    *circuit = Circuit::HalfOpen(now + self.trial_max);
                    is_trial = true;
                }
                Circuit::Open(_) | Circuit::HalfOpen(_) => return None,
            }
        }
        Some(Permit {
            breaker: self,
            caller,
            is_trial,
            has_failed: None,
        })
    }

    fn succeeded(&self, caller: &str) {
        if self.failing.load(Ordering::Acquire) > 0 {
            let circuits = &mut self.circuits.lock().by_caller;
            // A late success of an earlier call does not close a circuit that has opened since.
            if !matches!(circuits.get(caller), Some(Circuit::Open(_))) {
                circuits.remove(caller);
            }
            self.failing.store(circuits.len(), Ordering::Release);
        }
    }

    fn failed(&self, caller: &str, is_trial: bool, now: Instant) {
        let mut circuits = self.circuits.lock();
        let Some(circuit) = circuits.get_or_insert(caller, now) else {
            return;
        };
        match circuit {
            Circuit::Closed(failures) => {
                *failures += 1;
                if *failures >= self.failures_max {
                    *circuit = Circuit::Open(now + self.open_for);
                }
            }
            Circuit::HalfOpen(_) if is_trial => *circuit = Circuit::Open(now + self.open_for),
            Circuit::Open(_) | Circuit::HalfOpen(_) => {}
        }
        self.failing
            .store(circuits.by_caller.len(), Ordering::Release);
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let (breaker, caller) = (self.breaker, self.caller.as_str());
        match self.has_failed {
            Some(true) => breaker.failed(caller, self.is_trial, Instant::now()),
            Some(false) => breaker.succeeded(caller),
            // The client disconnected before the trial finished: the next call becomes the trial.
            None if self.is_trial => {
                if let Some(Circuit::HalfOpen(until)) =
                    breaker.circuits.lock().by_caller.get_mut(caller)
                {
                    *until = Instant::now();
                }
            }
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Permit<'_> {
        fn succeeded(mut self) {
            self.has_failed = Some(false);
        }

        fn failed(mut self) {
            self.has_failed = Some(true);
        }
    }

    fn breaker(failures_max: u32) -> Breaker {
        Breaker {
            failures_max,
            open_for: Duration::from_secs(10),
            trial_max: Duration::from_secs(5),
            circuits: Mutex::default(),
            failing: AtomicUsize::new(0),
        }
    }

    #[test]
    fn failures_in_a_row_open_the_circuit_of_their_caller_only() {
        let breaker = breaker(2);
        let now = Instant::now();
        breaker.admit("a", now).unwrap().failed();
        breaker.admit("a", now).unwrap().succeeded();
        breaker.admit("a", now).unwrap().failed();
        assert!(breaker.admit("a", now).is_some());
        breaker.admit("a", now).unwrap().failed();
        assert!(breaker.admit("a", now).is_none());
        assert!(breaker.admit("b", now).is_some());
    }

    #[test]
    fn one_trial_decides_after_the_open_time() {
        let breaker = breaker(1);
        let now = Instant::now();
        breaker.admit("a", now).unwrap().failed();
        let later = now + Duration::from_secs(11);
        let trial = breaker.admit("a", later).unwrap();
        assert!(breaker.admit("a", later).is_none(), "one trial at a time");
        trial.failed();
        assert!(breaker.admit("a", now).is_none());
        let later = now + Duration::from_secs(30);
        drop(breaker.admit("a", later).unwrap());
        let trial = breaker.admit("a", later).unwrap();
        trial.succeeded();
        assert!(breaker.admit("a", later).is_some());
        assert_eq!(breaker.failing.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_trial_that_lasts_too_long_makes_room_for_another() {
        let (breaker, now) = (breaker(1), Instant::now());
        breaker.admit("a", now).unwrap().failed();
        let _slow = breaker.admit("a", now + Duration::from_secs(100)).unwrap();
        assert!(breaker.admit("a", now + Duration::from_secs(104)).is_none());
        assert!(breaker.admit("a", now + Duration::from_secs(105)).is_some());
    }

    #[test]
    fn callers_beyond_the_limit_take_no_memory() {
        let breaker = breaker(1);
        let now = Instant::now();
        for caller in 0..CIRCUITS_MAX + 10 {
            breaker.admit(caller.to_string(), now).unwrap().failed();
        }
        assert_eq!(breaker.circuits.lock().by_caller.len(), CIRCUITS_MAX);
    }

    #[test]
    fn closed_circuits_are_evicted_when_full() {
        let breaker = breaker(2);
        let now = Instant::now();
        for caller in 0..CIRCUITS_MAX {
            breaker.admit(caller.to_string(), now).unwrap().failed();
        }
        breaker.admit("late", now).unwrap().failed();
        breaker.admit("late", now).unwrap().failed();
        assert!(breaker.admit("late", now).is_none());
    }
}
