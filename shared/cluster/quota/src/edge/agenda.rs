//! Which counters have something to say, and how many there are.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use ahash::RandomState;

use super::Bounds;
use crate::{CounterId, TenantId};

/// The counters to look at, in the order of time. Each counter has one place in `later`.
#[derive(Debug, Default)]
pub(super) struct Agenda {
    soon: Vec<CounterId>,
    later: BinaryHeap<Reverse<(u64, CounterId)>>,
    counters: usize,
    tenants: HashMap<TenantId, usize, RandomState>,
}

impl Agenda {
    pub(super) fn has_room(&self, tenant: TenantId, bounds: Bounds) -> bool {
        self.counters < bounds.counters_max && self.of(tenant) < bounds.tenant_counters_max
    }

    /// Whether three quarters of the room are taken: who can do without a counter should not keep it.
    pub(super) fn is_crowded(&self, tenant: TenantId, bounds: Bounds) -> bool {
        let is_most = |count: usize, room: usize| count > room - room / 4;
        is_most(self.counters, bounds.counters_max)
            || is_most(self.of(tenant), bounds.tenant_counters_max)
    }

    fn of(&self, tenant: TenantId) -> usize {
        self.tenants.get(&tenant).copied().unwrap_or(0)
    }

    /// Adds a new counter.
    pub(super) fn add(&mut self, counter: CounterId, tenant: TenantId, at_ms: u64) {
        *self.tenants.entry(tenant).or_default() += 1;
        self.counters += 1;
        self.look_at(counter, at_ms);
    }

    /// Forgets a counter that has no place in `later` any more.
    pub(super) fn remove(&mut self, tenant: TenantId) {
        self.counters -= 1;
        if let Some(count) = self.tenants.get_mut(&tenant) {
            *count -= 1;
            if *count == 0 {
                self.tenants.remove(&tenant);
            }
        }
    }

    pub(super) fn look_at(&mut self, counter: CounterId, at_ms: u64) {
        self.later.push(Reverse((at_ms, counter)));
    }

    pub(super) fn hurry(&mut self, counter: CounterId) {
        self.soon.push(counter);
    }

    /// When the next look is due.
    pub(super) fn due_ms(&self) -> Option<u64> {
        match self.soon.is_empty() {
            true => self.later.peek().map(|Reverse((at_ms, _))| *at_ms),
            false => Some(0),
        }
    }

    /// Takes what is due: counters that asked, then those whose regular look is due.
    pub(super) fn take_due(&mut self, now_ms: u64) -> (Vec<CounterId>, Vec<CounterId>) {
        let mut due = Vec::new();
        while let Some(Reverse((at_ms, counter))) = self.later.peek()
            && *at_ms <= now_ms
        {
            due.push(*counter);
            self.later.pop();
        }
        (std::mem::take(&mut self.soon), due)
    }

    pub(super) fn counters(&self) -> usize {
        self.counters
    }
}
