//! Schedules counter reports and tracks the number of counters.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use ahash::RandomState;
use tidegate_shares::may_add;

use super::Bounds;
use crate::{CounterId, TenantId};

/// Counters to poll, in time order. Each counter has exactly one entry in `timers`.
#[derive(Debug, Default)]
pub(super) struct TimerQueue {
    urgent: Vec<CounterId>,
    timers: BinaryHeap<Reverse<(u64, CounterId)>>,
    counters: usize,
    tenants: HashMap<TenantId, usize, RandomState>,
}

impl TimerQueue {
    pub(super) fn has_capacity(&self, tenant: TenantId, bounds: Bounds) -> bool {
        let held = self.tenant_count(tenant);
        held < bounds.tenant_counters_max && may_add(1, held, self.counters, bounds.counters_max)
    }

    /// Returns whether more than three quarters of the capacity is used, so that idle counters
    /// should be evicted.
    pub(super) fn is_nearly_full(&self, tenant: TenantId, bounds: Bounds) -> bool {
        let is_above_threshold = |count: usize, capacity: usize| count > capacity - capacity / 4;
        is_above_threshold(self.counters, bounds.counters_max)
            || is_above_threshold(self.tenant_count(tenant), bounds.tenant_counters_max)
    }

    fn tenant_count(&self, tenant: TenantId) -> usize {
        self.tenants.get(&tenant).copied().unwrap_or(0)
    }

    /// Adds a new counter.
    pub(super) fn add(&mut self, counter: CounterId, tenant: TenantId, at_ms: u64) {
        *self.tenants.entry(tenant).or_default() += 1;
        self.counters += 1;
        self.schedule(counter, at_ms);
    }

    /// Removes a counter that no longer has an entry in `timers`.
    pub(super) fn remove(&mut self, tenant: TenantId) {
        self.counters -= 1;
        if let Some(count) = self.tenants.get_mut(&tenant) {
            *count -= 1;
            if *count == 0 {
                self.tenants.remove(&tenant);
            }
        }
    }

    pub(super) fn schedule(&mut self, counter: CounterId, at_ms: u64) {
        self.timers.push(Reverse((at_ms, counter)));
    }

    pub(super) fn push_urgent(&mut self, counter: CounterId) {
        self.urgent.push(counter);
    }

    /// Returns when the next report is due.
    pub(super) fn due_ms(&self) -> Option<u64> {
        match self.urgent.is_empty() {
            true => self.timers.peek().map(|Reverse((at_ms, _))| *at_ms),
            false => Some(0),
        }
    }

    /// Takes the due counters: urgent ones, and those whose poll is due.
    pub(super) fn take_due(&mut self, now_ms: u64) -> (Vec<CounterId>, Vec<CounterId>) {
        let mut due = Vec::new();
        while let Some(Reverse((at_ms, counter))) = self.timers.peek()
            && *at_ms <= now_ms
        {
            due.push(*counter);
            self.timers.pop();
        }
        (std::mem::take(&mut self.urgent), due)
    }

    pub(super) fn counters(&self) -> usize {
        self.counters
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn floods_of_several_tenants_leave_room_for_another() {
        let (mut queue, bounds) = (TimerQueue::default(), Bounds::of(10_000));
        for tenant in (0..5).map(TenantId) {
            while queue.has_capacity(tenant, bounds) {
                queue.add(CounterId(1), tenant, 0);
            }
            assert!(queue.tenant_count(tenant) > 100);
        }
    }
}
