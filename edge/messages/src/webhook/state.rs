//! The state of an edge's webhooks, which workers write and the control plane queries.

use std::{
    collections::{HashMap, VecDeque},
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;
use tidegate_model::webhook::WebhookObject;
use tokio::sync::Notify;

use crate::{BrokerCalls, endpoint::Position};

/// The attempts that are kept per subscription.
const ATTEMPTS_MAX: usize = 50;

/// The webhooks of one process.
#[derive(Debug)]
pub struct Webhooks {
    process_id: String,
    /// By subscription. A state lasts while its worker has the lease, or still delivers.
    states: Mutex<HashMap<String, Weak<DeliveryState>>>,
    is_draining: AtomicBool,
    reported: Notify,
    /// What the control plane asks of brokers.
    pub broker_calls: BrokerCalls,
}

/// The state of one subscription.
#[derive(Debug, Default)]
pub struct DeliveryState {
    progress: Mutex<Progress>,
    /// Held by the task that delivers, so that its successor waits for the requests in flight.
    pub(super) delivering: tokio::sync::Mutex<()>,
    /// The unacknowledged messages, on a broker that counts them.
    pub(super) backlog: Arc<AtomicU64>,
    /// Those that the edge has taken.
    pub(super) in_delivery: AtomicU64,
    /// Whether a move to another edge would now lose or repeat messages.
    pub(super) is_pinned: AtomicBool,
}

#[derive(Debug, Default)]
struct Progress {
    epoch: u64,
    has_failed: bool,
    /// Set until the view shows the failure.
    unrecorded_failure: Option<WebhookFailure>,
    replay: Replay,
    /// The position of a message to drop.
    skip: Option<String>,
    /// Set until the view shows that it is dropped.
    has_skipped: bool,
    outage: String,
    /// Newest first.
    attempts: VecDeque<Attempt>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Replay {
    #[default]
    None,
    Requested {
        from_ms: u64,
    },
    /// The view does not show that yet.
    Started,
}

/// One request to a callback.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The ID of its message.
    pub webhook_id: Arc<str>,
    /// Counted from 1; 0 if the message has failed before its first.
    pub number: u32,
    /// Its start, in Unix milliseconds.
    pub started_ms: u64,
    /// Its duration.
    pub duration_ms: u32,
    /// The status of its response; 0 without one.
    pub status: u16,
    /// Why it has failed; empty if it has not.
    pub error: String,
    /// The start of the response's body.
    pub response: String,
    /// What has followed from it.
    pub outcome: &'static str,
}

/// Why a subscription has failed.
#[derive(Clone, Debug, Default)]
pub struct WebhookFailure {
    /// For operators.
    pub cause: String,
    /// The position of the message at fault, if there is one.
    pub position: Option<String>,
}

/// The webhooks of a process at one moment.
#[derive(Debug, Default)]
pub struct WebhookSummary {
    /// The IDs of the subscriptions that are being delivered, each with its backlog.
    pub active: Vec<(String, u64)>,
    /// Those of them that would lose or repeat messages if they moved now.
    pub pinned: Vec<String>,
    /// What the control plane is to record.
    pub changes: Vec<WebhookChange>,
}

/// What has happened under a lease, and is not in the view yet.
#[derive(Debug)]
pub struct WebhookChange {
    /// The ID of the subscription.
    pub subscription: String,
    /// The epoch of the lease.
    pub epoch: u64,
    /// Why it has failed, if it has.
    pub failure: Option<WebhookFailure>,
    /// Whether the requested replay has begun.
    pub is_replay_started: bool,
    /// Whether the requested message is skipped.
    pub is_skipped: bool,
}

impl Default for Webhooks {
    fn default() -> Self {
        Self {
            process_id: uuid::Uuid::new_v4().simple().to_string(),
            states: Mutex::default(),
            is_draining: AtomicBool::new(false),
            reported: Notify::new(),
            broker_calls: BrokerCalls::default(),
        }
    }
}

impl Webhooks {
    /// Returns the ID under which this process holds leases.
    pub fn process_id(&self) -> &str {
        &self.process_id
    }

    /// Returns the state of a subscription, brought up to date with this version of it.
    pub fn follow(&self, id: &str, webhook: &WebhookObject) -> Arc<DeliveryState> {
        let mut states = self.states.lock();
        // Only before the table would grow, and with room for as many again, which keeps the mean cost constant.
        if states.len() == states.capacity() && !states.contains_key(id) {
            states.retain(|_, state| state.strong_count() > 0);
            let kept = states.len();
            states.reserve(kept);
        }
        let known = states.entry(id.to_owned()).or_default();
        let state = known.upgrade().unwrap_or_default();
        *known = Arc::downgrade(&state);
        state.progress.lock().follow(webhook);
        state
    }

    /// Makes this process take no more leases.
    pub fn drain(&self) {
        self.is_draining.store(true, Ordering::Relaxed);
    }

    /// Whether [`Self::drain`] was called.
    pub fn is_draining(&self) -> bool {
        self.is_draining.load(Ordering::Relaxed)
    }

    /// Returns what the leader polls.
    pub fn report(&self) -> WebhookSummary {
        // First: a task that stops during this call must wait for the next report.
        self.reported.notify_waiters();
        let (mut active, mut pinned, mut changes) = (Vec::new(), Vec::new(), Vec::new());
        for (id, state) in self
            .states
            .lock()
            .iter()
            .filter_map(|(id, state)| Some((id, state.upgrade()?)))
        {
            let progress = state.progress.lock();
            active.extend(
                state
                    .delivering
                    .try_lock()
                    .is_err()
                    .then(|| (id.clone(), state.backlog())),
            );
            pinned.extend(state.is_pinned.load(Ordering::Relaxed).then(|| id.clone()));
            let (failure, is_replay_started) = (
                progress.unrecorded_failure.clone(),
                progress.replay == Replay::Started,
            );
            if failure.is_some() || is_replay_started || progress.has_skipped {
                changes.push(WebhookChange {
                    subscription: id.clone(),
                    epoch: progress.epoch,
                    failure,
                    is_replay_started,
                    is_skipped: progress.has_skipped,
                });
            }
        }
        WebhookSummary {
            active,
            pinned,
            changes,
        }
    }

    /// Waits for the next call of [`Self::report`].
    pub async fn reported(&self) {
        self.reported.notified().await;
    }

    /// Returns the recent attempts of a subscription, newest first, the outage that it waits out, if any, and its backlog.
    pub fn deliveries(&self, subscription: &str) -> Option<(Vec<Attempt>, String, u64)> {
        let state = self.states.lock().get(subscription)?.upgrade()?;
        let progress = state.progress.lock();
        Some((
            progress.attempts.iter().cloned().collect(),
            progress.outage.clone(),
            state.backlog(),
        ))
    }
}

impl Progress {
    fn follow(&mut self, webhook: &WebhookObject) {
        if self.epoch != webhook.lease.epoch {
            let replay = webhook
                .replay_from_ms
                .map_or(Replay::None, |from_ms| Replay::Requested { from_ms });
            *self = Self {
                epoch: webhook.lease.epoch,
                replay,
                skip: webhook.skip_position.clone(),
                attempts: std::mem::take(&mut self.attempts),
                ..Self::default()
            };
        }
        if webhook.has_failed {
            self.unrecorded_failure = None;
        }
        // Also back: a restored backup may be from before the failure.
        self.has_failed = webhook.has_failed || self.unrecorded_failure.is_some();
        self.has_skipped &= webhook.skip_position.is_some();
        if webhook.replay_from_ms.is_none() {
            self.replay = Replay::None;
        }
    }
}

/// A task passes the epoch of its lease, so that it changes nothing under a later one.
impl DeliveryState {
    /// Stops the subscription until its lease has another epoch.
    pub fn fail(&self, epoch: u64, failure: WebhookFailure) {
        let mut progress = self.progress.lock();
        if progress.epoch == epoch {
            (progress.has_failed, progress.unrecorded_failure) = (true, Some(failure));
            progress.outage.clear();
        }
    }

    fn backlog(&self) -> u64 {
        self.backlog
            .load(Ordering::Relaxed)
            .max(self.in_delivery.load(Ordering::Relaxed))
    }

    /// Returns whether the message at this position is to be skipped, and records that it is.
    pub(super) fn take_skip(&self, epoch: u64, position: &Position) -> bool {
        let mut progress = self.progress.lock();
        let is_skipped = progress.epoch == epoch
            && progress
                .skip
                .take_if(|skip| *skip == position.to_string())
                .is_some();
        progress.has_skipped |= is_skipped;
        is_skipped
    }

    pub(super) fn has_failed(&self) -> bool {
        self.progress.lock().has_failed
    }

    pub(super) fn replay_from_ms(&self) -> Option<u64> {
        match self.progress.lock().replay {
            Replay::Requested { from_ms } => Some(from_ms),
            Replay::None | Replay::Started => None,
        }
    }

    /// Records that messages can flow, from the start of the replay if one was requested.
    pub(super) fn connected(&self, epoch: u64) {
        let mut progress = self.progress.lock();
        progress.outage.clear();
        if progress.epoch == epoch && progress.replay != Replay::None {
            progress.replay = Replay::Started;
        }
    }

    /// Returns whether there was none before.
    pub(super) fn set_outage(&self, outage: String) -> bool {
        std::mem::replace(&mut self.progress.lock().outage, outage).is_empty()
    }

    pub(super) fn record(&self, attempt: Attempt) {
        let attempts = &mut self.progress.lock().attempts;
        attempts.truncate(ATTEMPTS_MAX - 1);
        attempts.push_front(attempt);
    }
}

#[cfg(test)]
mod tests {
    use tidegate_model::webhook::Lease;

    use super::*;

    #[test]
    fn a_failure_is_reported_until_the_view_has_it_and_only_under_its_epoch() {
        let webhooks = Webhooks::default();
        let follow = |epoch, has_failed| {
            webhooks.follow(
                "s",
                &WebhookObject {
                    lease: Lease {
                        epoch,
                        ..Lease::default()
                    },
                    has_failed,
                    ..WebhookObject::default()
                },
            )
        };
        let state = follow(1, false);
        state.fail(1, WebhookFailure::default());
        assert!(follow(1, false).has_failed() && webhooks.report().changes.len() == 1);
        assert!(follow(1, true).has_failed() && webhooks.report().changes.is_empty());
        assert!(!follow(1, false).has_failed(), "after a restore");
        follow(2, false).fail(1, WebhookFailure::default());
        assert!(!state.has_failed() && webhooks.report().changes.is_empty());
    }
}
