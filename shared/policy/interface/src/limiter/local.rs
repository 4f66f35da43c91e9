//! In-memory counters of one node, shared by its workers.
//!
//! Keys are sharded by hash. A take hashes once, holds one shard's lock for one lookup, and
//! allocates nothing for a known key. The number of keys is bounded. A growing shard sweeps expired
//! windows. A full shard samples a few windows that have expired or belong to its largest tenant,
//! and evicts the one that ends first.

use std::{fmt, time::Duration};

use ahash::{AHashMap, RandomState};
use indexmap::{
    IndexMap,
    map::raw_entry_v1::{RawEntryApiV1, RawEntryMut},
};
use parking_lot::Mutex;

use super::{
    DEBT_WINDOWS_MAX, Decision, LimitCheck, LimitRequest, Limiter, RateLimitStatus, Receipt,
};

/// Number of shards: many more than worker threads, so that contention is rare.
const SHARDS: usize = 64;

/// Maximum number of keys of [`LocalLimiter::default`]: about 150 MiB if all are used.
const KEYS_MAX: usize = 1 << 20;

/// Minimum number of new keys between sweeps of expired windows.
const SWEEP_KEYS_MIN: usize = 64;

/// Number of windows that a full shard samples for eviction.
const CANDIDATES: usize = 8;

/// A key counts as one more for each multiple of this length, because clients may choose it.
const KEY_BYTES: usize = 256;

/// In-memory limiter, used on single nodes and as the local part of distributed limiters.
pub struct LocalLimiter {
    hasher: RandomState,
    shards: Box<[Mutex<Shard>]>,
    shard_keys_max: usize,
}

#[derive(Default)]
struct Shard {
    counters: IndexMap<Box<str>, Counter, RandomState>,
    usage: Usage,
    /// New keys until the next sweep.
    until_sweep: usize,
    /// Position at which the next eviction sample starts.
    cursor: usize,
}

/// The weights of the keys of a shard.
#[derive(Default)]
struct Usage {
    total: usize,
    tenants: AHashMap<u64, usize>,
}

#[derive(Clone, Copy)]
struct Counter {
    count: u64,
    reset_ms: u64,
    /// Hash of the tenant.
    tenant: u64,
}

impl LocalLimiter {
    /// Creates a limiter that keeps about `keys_max` counters at most.
    #[must_use]
    pub fn new(keys_max: usize) -> Self {
        Self {
            hasher: RandomState::new(),
            shards: (0..SHARDS).map(|_| Mutex::default()).collect(),
            shard_keys_max: keys_max.div_ceil(SHARDS).max(1),
        }
    }

    /// Returns the number of counters, including expired ones that have not been swept.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shards
            .iter()
            .map(|shard| shard.lock().counters.len())
            .sum()
    }

    /// Returns whether nothing was ever counted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// As [`Limiter::take`]: counters in memory never wait.
    pub fn take_now(&self, request: &LimitRequest<'_>) -> Decision {
        self.with_counter(request, Counter::take)
    }

    /// As [`Limiter::reserve`].
    pub fn reserve_now(&self, request: &LimitRequest<'_>) -> (Decision, Option<Receipt>) {
        let decision = self.take_now(request);
        (
            decision,
            decision
                .status
                .filter(|_| decision.is_allowed)
                .map(|status| Receipt::Local(status.reset_ms)),
        )
    }

    /// As [`Limiter::charge`].
    pub fn charge_now(&self, request: &LimitRequest<'_>) -> Duration {
        Duration::from_millis(self.with_counter(request, Counter::charge))
    }

    fn shard(&self, hash: u64) -> &Mutex<Shard> {
        // The high bits: the map inside of the shard uses the low ones.
        &self.shards[((hash >> 48) % SHARDS as u64) as usize]
    }

    /// Calls `count` on the request's counter, after opening its window if needed.
    fn with_counter<T>(
        &self,
        request: &LimitRequest<'_>,
        count: impl FnOnce(&mut Counter, &LimitRequest<'_>) -> T,
    ) -> T {
        let hash = self.hasher.hash_one(request.key);
        let mut shard = self.shard(hash).lock();
        if let Some(existing) = shard.find(hash, request.key) {
            if existing.reset_ms <= request.now_ms {
                *existing = Counter::open(request, existing.tenant);
            }
            return count(existing, request);
        }
        let mut counter = Counter::open(request, self.hasher.hash_one(request.tenant));
        let result = count(&mut counter, request);
        shard.make_room(self.shard_keys_max, request.now_ms);
        shard.insert(hash, request.key, counter);
        result
    }
}

impl Default for LocalLimiter {
    fn default() -> Self {
        Self::new(KEYS_MAX)
    }
}

impl fmt::Debug for LocalLimiter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalLimiter")
            .field("keys", &self.len())
            .finish_non_exhaustive()
    }
}

impl Limiter for LocalLimiter {
    fn take(&self, request: &LimitRequest<'_>) -> LimitCheck {
        LimitCheck::Decided(self.take_now(request))
    }

    fn charge(&self, request: &LimitRequest<'_>) -> LimitCheck<Duration> {
        LimitCheck::Decided(self.charge_now(request))
    }

    fn reserve(&self, request: &LimitRequest<'_>) -> LimitCheck<(Decision, Option<Receipt>)> {
        LimitCheck::Decided(self.reserve_now(request))
    }

    fn settle(&self, key: &str, receipt: Receipt, reserved: u64, used: u64) {
        let hash = self.hasher.hash_one(key);
        if let Some(counter) = self.shard(hash).lock().find(hash, key)
            && receipt == Receipt::Local(counter.reset_ms)
        {
            counter.count = counter.count.saturating_sub(reserved).saturating_add(used);
        }
    }
}

impl Usage {
    fn weight(key: &str) -> usize {
        1 + key.len() / KEY_BYTES
    }

    fn add(&mut self, tenant: u64, key: &str) {
        self.total += Self::weight(key);
        *self.tenants.entry(tenant).or_default() += Self::weight(key);
    }

    fn remove(&mut self, tenant: u64, key: &str) {
        self.total -= Self::weight(key);
        if let Some(held) = self.tenants.get_mut(&tenant) {
            *held -= Self::weight(key);
            if *held == 0 {
                self.tenants.remove(&tenant);
            }
        }
    }
}

impl Shard {
    fn find(&mut self, hash: u64, key: &str) -> Option<&mut Counter> {
        let entries = self.counters.raw_entry_mut_v1();
        match entries.from_key_hashed_nocheck(hash, key) {
            RawEntryMut::Occupied(existing) => Some(existing.into_mut()),
            RawEntryMut::Vacant(_) => None,
        }
    }

    /// Adds a key that is not there.
    fn insert(&mut self, hash: u64, key: &str, counter: Counter) {
        let entries = self.counters.raw_entry_mut_v1();
        if let RawEntryMut::Vacant(slot) = entries.from_key_hashed_nocheck(hash, key) {
            slot.insert_hashed_nocheck(hash, key.into(), counter);
            self.usage.add(counter.tenant, key);
        }
    }

    /// Makes room for one more key.
    fn make_room(&mut self, keys_max: usize, now_ms: u64) {
        if self.until_sweep == 0 {
            self.counters.retain(|key, counter| {
                let is_open = counter.reset_ms > now_ms;
                if !is_open {
                    self.usage.remove(counter.tenant, key);
                }
                is_open
            });
            // Wait for as many new keys as are live, so that sweeping is amortised constant time
            // even during a flood.
            self.until_sweep = self.counters.len().max(SWEEP_KEYS_MIN);
        }
        self.until_sweep -= 1;
        while self.usage.total >= keys_max
            && let Some(index) = self.next_to_evict(now_ms)
            && let Some((key, counter)) = self.counters.swap_remove_index(index)
        {
            self.usage.remove(counter.tenant, &key);
        }
    }

    fn next_to_evict(&mut self, now_ms: u64) -> Option<usize> {
        let (largest, _) = self.usage.tenants.iter().max_by_key(|(_, held)| **held)?;
        let start = self.cursor.min(self.counters.len());
        let (index, _) = (start..self.counters.len())
            .chain(0..start)
            .map(|index| (index, self.counters[index]))
            .filter(|(_, counter)| counter.tenant == *largest || counter.reset_ms <= now_ms)
            .take(CANDIDATES)
            .min_by_key(|(_, counter)| counter.reset_ms)?;
        self.cursor = index + 1;
        Some(index)
    }
}

impl Counter {
    fn open(request: &LimitRequest<'_>, tenant: u64) -> Self {
        Self {
            count: 0,
            reset_ms: request.window.end_ms(request.now_ms).unwrap_or(u64::MAX),
            tenant,
        }
    }

    fn take(&mut self, request: &LimitRequest<'_>) -> Decision {
        let count = self.count.checked_add(request.weight);
        let count = count.filter(|count| *count <= request.limit);
        self.count = count.unwrap_or(self.count);
        Decision {
            is_allowed: count.is_some(),
            status: Some(RateLimitStatus {
                count: self.count,
                reset_ms: self.reset_ms,
            }),
        }
    }

    /// Carries any excess into the following windows, and advances the counter to the last of them.
    /// Returns the time until that window opens.
    fn charge(&mut self, request: &LimitRequest<'_>) -> u64 {
        let limit = request.limit.max(1);
        let length_ms = request.window.length_ms(request.now_ms);
        let count = self.count.saturating_add(request.weight);
        let following = count.saturating_sub(1) / limit;
        self.count = count - following * limit;
        let later_ms = following.saturating_mul(length_ms);
        let max_ms = length_ms.saturating_mul(1 + DEBT_WINDOWS_MAX);
        let reset_ms = self.reset_ms.saturating_add(later_ms);
        self.reset_ms = reset_ms.min(request.now_ms.saturating_add(max_ms));
        let opens_ms = self.reset_ms.saturating_sub(length_ms);
        opens_ms.saturating_sub(request.now_ms)
    }
}
