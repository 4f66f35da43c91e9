//! How many counters the books keep.

use std::collections::HashMap;
use std::hash::Hash;

use ahash::RandomState;

use crate::{GroupId, TenantId};

/// Most counters in the books of one shard. Edges keep the limits of those beyond, each for itself.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Of all tenants together.
    pub counters_max: usize,
    /// Of one tenant.
    pub tenant_counters_max: usize,
    /// Of one group of a tenant.
    pub group_counters_max: usize,
}

impl Bounds {
    /// How long an edge leaves a counter alone for which there was no room.
    pub(super) const FULL_RETRY_MS: u64 = 1000;
}

impl Default for Bounds {
    /// 2,048 of each shard, 8 million of all, half of them for one tenant, half of these for one group. A counter takes about
    /// half a kilobyte and 90 bytes for each edge that uses it.
    fn default() -> Self {
        Self {
            counters_max: 2048,
            tenant_counters_max: 1024,
            group_counters_max: 512,
        }
    }
}

/// Fewest counters at which the books look for windows that have ended.
const SWEEP_MIN: usize = 64;

/// A group of counters within a tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct GroupKey {
    pub(super) tenant: TenantId,
    pub(super) group: GroupId,
}

/// Counts the counters.
#[derive(Debug)]
pub(super) struct Census {
    bounds: Bounds,
    all: usize,
    tenants: HashMap<TenantId, usize, RandomState>,
    groups: HashMap<GroupKey, usize, RandomState>,
    sweep_at: usize,
    sweep_at_ms: u64,
}

impl Census {
    pub(super) fn new(bounds: Bounds) -> Self {
        Self {
            bounds,
            all: 0,
            tenants: HashMap::default(),
            groups: HashMap::default(),
            sweep_at: SWEEP_MIN,
            sweep_at_ms: 0,
        }
    }

    pub(super) fn has_room(&self, key: GroupKey) -> bool {
        let of_tenant = self.tenants.get(&key.tenant).copied().unwrap_or(0);
        let of_group = self.groups.get(&key).copied().unwrap_or(0);
        self.all < self.bounds.counters_max
            && of_tenant < self.bounds.tenant_counters_max
            && of_group < self.bounds.group_counters_max
    }

    pub(super) fn add(&mut self, key: GroupKey) {
        self.all += 1;
        *self.tenants.entry(key.tenant).or_default() += 1;
        *self.groups.entry(key).or_default() += 1;
    }

    pub(super) fn remove(&mut self, key: GroupKey) {
        self.all = self.all.saturating_sub(1);
        remove_one(&mut self.tenants, &key.tenant);
        remove_one(&mut self.groups, &key);
    }

    /// Whether to look for windows that have ended before a counter is added: each time the books have doubled, and if
    /// there is no room, but then not for every counter of a flood.
    pub(super) fn is_sweep_due(&self, user: GroupKey, now_ms: u64) -> bool {
        self.all >= self.sweep_at || !self.has_room(user) && now_ms >= self.sweep_at_ms
    }

    pub(super) fn swept(&mut self, now_ms: u64) {
        self.sweep_at = (self.all * 2).max(SWEEP_MIN);
        self.sweep_at_ms = now_ms + Bounds::FULL_RETRY_MS;
    }
}

fn remove_one<K: Eq + Hash>(counts: &mut HashMap<K, usize, RandomState>, key: &K) {
    if let Some(count) = counts.get_mut(key) {
        *count -= 1;
        if *count == 0 {
            counts.remove(key);
        }
    }
}
