//! Decides what the result of a call means for a secret, and when to call again. No I/O.

use std::{sync::Arc, time::Duration};

use tidegate_net::Backoff;
use tidegate_secret::SecretData;
use tokio::time::Instant;

use super::entry::Value;
use crate::provider::{Lease, Read, ReadError};

/// How long a value must stay missing before it is removed. Tools replace a secret by deleting and creating it, and a
/// file by truncating and writing it.
pub(super) const REMOVAL_DELAY: Duration = Duration::from_secs(2);
/// For how long after an outage a denial removes no value. A Kubernetes API server that has just started denies all
/// requests until it has read its roles.
pub(super) const DENIAL_GRACE: Duration = Duration::from_secs(60);
const RETRY_MIN: Duration = Duration::from_millis(250);
/// Bounds the time that an API stays down after its provider has recovered.
const RETRY_MAX: Duration = Duration::from_secs(10);

/// The state of one secret between calls.
#[derive(Debug)]
pub(super) struct Schedule {
    pub(super) value: Option<Value>,
    pub(super) error: Option<ReadError>,
    /// The lease of `value`.
    pub(super) lease: Option<Lease>,
    /// When to make the next call.
    pub(super) next_call: Instant,
    poll_interval: Duration,
    backoff: Backoff,
    missing_since: Option<Instant>,
    /// When the provider was last unavailable.
    outage_at: Option<Instant>,
}

impl Schedule {
    pub(super) fn new(poll_interval: Duration) -> Self {
        Self {
            value: None,
            error: None,
            lease: None,
            next_call: Instant::now(),
            poll_interval,
            backoff: Backoff::new(RETRY_MIN, RETRY_MAX),
            missing_since: None,
            outage_at: None,
        }
    }

    /// Returns the lease to renew in the next call; without one, that call is a read.
    pub(super) fn renewable_lease(&self) -> Option<Lease> {
        self.lease.clone().filter(|lease| lease.is_renewable)
    }

    pub(super) fn expires_at(&self) -> Option<Instant> {
        self.value.as_ref()?.expires_at
    }

    /// Applies the result of a read that started at `started`.
    pub(super) fn on_read(&mut self, result: Result<Read, ReadError>, started: Instant) {
        if self.delays_removal(&result) {
            return;
        }
        let Read { data, lease } = match result {
            Ok(read) => read,
            Err(error) => return self.on_error(error),
        };
        let unchanged = self.value.take().filter(|value| *value.data == data);
        let data = unchanged.map_or_else(|| Arc::new(data), |value| value.data);
        self.confirm(data, started, lease.as_ref().map(|lease| lease.duration));
        self.lease = lease;
    }

    /// Applies the result of a renewal that started at `started`.
    pub(super) fn on_renewal(&mut self, result: Result<Duration, ReadError>, started: Instant) {
        let (Some(value), Some(lease)) = (&self.value, &self.lease) else {
            return;
        };
        let is_extended = match result {
            Ok(granted) => {
                // A shorter lease has reached its maximum.
                let is_extended = granted >= lease.duration * 2 / 3;
                self.confirm(Arc::clone(&value.data), started, Some(granted));
                is_extended
            }
            Err(error @ ReadError::Unavailable(_)) => return self.on_error(error),
            Err(_) => false,
        };
        if let Some(lease) = self.lease.as_mut().filter(|_| !is_extended) {
            // New credentials are read now, so that the rest of this lease is left for draining.
            lease.is_renewable = false;
            self.next_call = Instant::now();
        }
    }

    /// Removes the value when its lease expires.
    pub(super) fn on_expiry(&mut self) {
        self.on_error(ReadError::Expired);
    }

    fn confirm(&mut self, data: Arc<SecretData>, started: Instant, lease: Option<Duration>) {
        self.value = Some(Value {
            data,
            confirmed_at: started,
            expires_at: lease.and_then(|lease| started.checked_add(lease)),
        });
        self.error = None;
        self.backoff.reset();
        let delay = lease.map_or(self.poll_interval, |lease| lease * 2 / 3);
        self.next_call = started + jittered(delay.max(RETRY_MIN.min(self.poll_interval)));
    }

    fn on_error(&mut self, error: ReadError) {
        if matches!(error, ReadError::Unavailable(_)) {
            self.outage_at = Some(Instant::now());
        }
        if !self.is_transient(&error) {
            (self.value, self.lease) = (None, None);
        }
        self.error = Some(error);
        let now = Instant::now();
        let half_of_lease = self.expires_at().map(|end| RETRY_MIN.max((end - now) / 2));
        let delay = self
            .backoff
            .next_delay()
            .min(half_of_lease.unwrap_or(self.poll_interval));
        self.next_call = now + jittered(delay);
    }

    /// Returns whether the last value stays in use despite `error`.
    fn is_transient(&self, error: &ReadError) -> bool {
        let follows_outage = self.outage_at.is_some_and(|at| at.elapsed() < DENIAL_GRACE);
        matches!(error, ReadError::Unavailable(_))
            || (follows_outage && *error == ReadError::Denied)
    }

    /// Returns true, and schedules another read, if `result` removes a value that has not been missing for long.
    fn delays_removal(&mut self, result: &Result<Read, ReadError>) -> bool {
        let removes = self.value.as_ref().is_some_and(|value| match result {
            Ok(Read { data, lease }) => {
                let is_missing = |key| data.get(key).is_none_or(str::is_empty);
                lease.is_none() && value.data.values().any(|(key, _)| is_missing(key))
            }
            Err(error) => !self.is_transient(error),
        });
        let now = Instant::now();
        let since = self.missing_since.take().unwrap_or(now);
        let is_delayed = removes && now < since + REMOVAL_DELAY;
        if is_delayed {
            self.missing_since = Some(since);
            self.next_call = since + REMOVAL_DELAY;
        }
        is_delayed
    }
}

/// Shortens a delay by up to a tenth, so that secrets and edges do not call in step.
fn jittered(delay: Duration) -> Duration {
    delay.mul_f64(rand::random_range(0.9..=1.0))
}
