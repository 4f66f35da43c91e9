//! Counter ownership and owner reachability, as seen by the workers.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use tidegate_policy::OwnerBackoff;
use tidegate_quota::{
    CounterId,
    allowance::{Permit, Rank},
    shard::Shard,
};

/// How long requests may wait for the first connection to an owner.
const CONNECT_GRACE_MS: u64 = 1000;

/// The owners of the counters.
#[derive(Debug, Default)]
pub(super) enum Ownership {
    /// No node has announced the owners since this edge started.
    #[default]
    Unknown,
    /// The nodes have announced an empty list.
    Unowned,
    /// The counters are sharded across these nodes.
    Shared(Owners),
}

/// The nodes that own counters.
#[derive(Debug)]
pub(super) struct Owners {
    epoch: u64,
    nodes: Vec<u64>,
    health: BTreeMap<u64, Arc<OwnerHealth>>,
}

impl Owners {
    pub(super) fn new(epoch: u64, health: BTreeMap<u64, Arc<OwnerHealth>>) -> Self {
        Self {
            epoch,
            nodes: health.keys().copied().collect(),
            health,
        }
    }

    /// The owner of a counter.
    pub(super) fn of(&self, counter: CounterId) -> Option<u64> {
        Shard::of(counter).owner(&self.nodes)
    }

    /// Returns the health of a counter's owner.
    pub(super) fn health(&self, counter: CounterId) -> Option<&Arc<OwnerHealth>> {
        self.health.get(&self.of(counter)?)
    }

    /// Returns this edge's rank, if it has a valid permit of `owner`.
    pub(super) fn rank(&self, owner: &OwnerHealth, now_ms: u64) -> Option<Rank> {
        owner
            .permit()
            .and_then(|permit| permit.rank_at(self.epoch, now_ms))
    }

    /// All owners with their IDs.
    pub(super) fn all(&self) -> impl Iterator<Item = (u64, &Arc<OwnerHealth>)> {
        self.health.iter().map(|(node, health)| (*node, health))
    }
}

/// Reachability of an owner.
#[derive(Debug, Default)]
pub(super) struct OwnerHealth {
    is_connected: AtomicBool,
    /// Deadline for the first connection; 0 once it has succeeded or failed.
    connect_deadline_ms: AtomicU64,
    cooldown: OwnerBackoff,
    last_response_ms: AtomicU64,
    /// A moving average; 0 before the first measurement.
    round_trip_ms: AtomicU64,
    permit: Mutex<Option<Permit>>,
}

impl OwnerHealth {
    /// Creates the state of an owner that is being connected for the first time.
    pub(super) fn connecting(now_ms: u64) -> Self {
        Self {
            connect_deadline_ms: AtomicU64::new(now_ms + CONNECT_GRACE_MS),
            ..Self::default()
        }
    }

    /// The owner's last permit to use allowances.
    pub(super) fn permit(&self) -> MutexGuard<'_, Option<Permit>> {
        self.permit.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a request may wait for this owner.
    pub(super) fn may_wait(&self, now_ms: u64) -> bool {
        !self.is_lost(now_ms) && self.cooldown.may_wait(now_ms)
    }

    /// Whether there is no connection, and none that is expected.
    pub(super) fn is_lost(&self, now_ms: u64) -> bool {
        !self.is_connected() && now_ms >= self.connect_deadline_ms.load(Ordering::Acquire)
    }

    /// Records that a request timed out waiting for this owner.
    pub(super) fn record_timeout(&self, now_ms: u64) {
        self.cooldown.record_timeout(now_ms);
    }

    pub(super) fn record_response(&self, now_ms: u64) {
        self.last_response_ms.store(now_ms, Ordering::Relaxed);
        self.cooldown.record_response();
    }

    /// Only the owner's stream calls it. The average rounds down, so that it returns to a round trip of 0.
    pub(super) fn record_round_trip(&self, measured_ms: u64) {
        let average_ms = match self.round_trip_ms() {
            0 => measured_ms,
            average_ms => (average_ms * 7 + measured_ms) / 8,
        };
        self.round_trip_ms.store(average_ms, Ordering::Relaxed);
    }

    pub(super) fn round_trip_ms(&self) -> u64 {
        self.round_trip_ms.load(Ordering::Relaxed)
    }

    pub(super) fn connected(&self, now_ms: u64) {
        self.record_response(now_ms);
        self.is_connected.store(true, Ordering::Release);
    }

    pub(super) fn disconnected(&self) {
        self.connect_deadline_ms.store(0, Ordering::Release);
        self.is_connected.store(false, Ordering::Release);
    }

    pub(super) fn is_connected(&self) -> bool {
        self.is_connected.load(Ordering::Acquire)
    }

    /// Returns the time of the last response, or 0 if there was none.
    pub(super) fn last_response_ms(&self) -> u64 {
        self.last_response_ms.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use tidegate_quota::CounterHasher;

    use super::*;

    #[test]
    fn waits_for_first_connection_only() {
        let health = OwnerHealth::connecting(100);
        assert!(health.may_wait(100) && !health.is_connected());
        assert!(!health.may_wait(100 + CONNECT_GRACE_MS));
        health.connected(200);
        assert!(health.may_wait(5000));
        health.disconnected();
        assert!(!health.may_wait(300));
    }

    #[test]
    fn every_counter_has_one_owner() {
        let health = [1, 2, 3].map(|node| (node, Arc::default()));
        let owners = Owners::new(1, BTreeMap::from(health));
        let mut counts = [0; 4];
        for key in 0..1000 {
            let counter = CounterHasher::default().counter_id(&format!("key-{key}"));
            counts[usize::try_from(owners.of(counter).unwrap()).unwrap()] += 1;
            assert!(owners.health(counter).is_some());
        }
        assert!(counts[1..].iter().all(|count| *count > 200), "{counts:?}");
    }
}
