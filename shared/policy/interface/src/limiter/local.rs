//! Counters in the memory of one node, shared by its workers.
//!
//! Keys spread over shards by their hash. A take hashes once, holds one shard's lock for one lookup and, if
//! the key is known, allocates nothing. The number of keys is bounded: a shard that grew drops windows that
//! have ended, and one that is full gives up a window, of a few it looks at: one that has ended, else one of the tenant that
//! brings the new key, and of several the one that ends soonest.

use std::fmt;
use std::time::Duration;

use ahash::RandomState;
use indexmap::IndexMap;
use indexmap::map::raw_entry_v1::{RawEntryApiV1, RawEntryMut};
use parking_lot::Mutex;

use super::{DEBT_WINDOWS_MAX, Decision, LimitRequest, Limiter, Standing, Take};

/// Shards of a limiter: many more than worker threads, so that two rarely meet.
const SHARDS: usize = 64;

/// Most keys of [`LocalLimiter::default`]: about 150 MiB if all are used.
const KEYS_MAX: usize = 1 << 20;

/// Fewest new keys after which a shard looks for windows that have ended.
const SWEEP_KEYS_MIN: usize = 64;

/// Windows a full shard looks at to find the one it gives up.
const CANDIDATES: usize = 8;

/// Counters in one place, for single nodes and as the node's own part of distributed ones.
pub struct LocalLimiter {
    hasher: RandomState,
    shards: Box<[Mutex<Shard>]>,
    shard_keys_max: usize,
}

#[derive(Default)]
struct Shard {
    counters: IndexMap<Box<str>, Counter, RandomState>,
    /// New keys until the next sweep.
    until_sweep: usize,
    /// Where the search for a window to give up goes on.
    cursor: usize,
}

#[derive(Clone, Copy)]
struct Counter {
    count: u64,
    reset_ms: u64,
    /// Hash of who shares the room.
    tenant: u64,
}

impl LocalLimiter {
    /// Makes a limiter that keeps about `keys_max` counters at most.
    #[must_use]
    pub fn new(keys_max: usize) -> Self {
        Self {
            hasher: RandomState::new(),
            shards: (0..SHARDS).map(|_| Mutex::default()).collect(),
            shard_keys_max: keys_max.div_ceil(SHARDS).max(1),
        }
    }

    /// Tells how many counters there are, those of ended windows included until they are swept.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shards
            .iter()
            .map(|shard| shard.lock().counters.len())
            .sum()
    }

    /// Tells whether nothing was ever counted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// As [`Limiter::take`]: counters in memory never wait.
    pub fn take_now(&self, request: &LimitRequest<'_>) -> Decision {
        self.with_counter(request, Counter::take)
    }

    /// As [`Limiter::charge`].
    pub fn charge_now(&self, request: &LimitRequest<'_>) -> Duration {
        Duration::from_millis(self.with_counter(request, Counter::charge))
    }

    /// Lets `count` work on the counter of a request, whose window is open.
    fn with_counter<T>(
        &self,
        request: &LimitRequest<'_>,
        count: impl FnOnce(&mut Counter, &LimitRequest<'_>) -> T,
    ) -> T {
        let hash = self.hasher.hash_one(request.key);
        // The high bits: the map inside of the shard uses the low ones.
        let shard = &self.shards[((hash >> 48) % SHARDS as u64) as usize];
        let mut shard = shard.lock();
        if let Some(known) = shard.find(hash, request.key) {
            if known.reset_ms <= request.now_ms {
                *known = Counter::open(request, known.tenant);
            }
            return count(known, request);
        }
        let mut counter = Counter::open(request, self.hasher.hash_one(request.tenant));
        let answer = count(&mut counter, request);
        shard.make_room(self.shard_keys_max, request.now_ms, counter.tenant);
        shard.insert(hash, request.key, counter);
        answer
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
    fn take(&self, request: &LimitRequest<'_>) -> Take {
        Take::Decided(self.take_now(request))
    }

    fn charge(&self, request: &LimitRequest<'_>) -> Take<Duration> {
        Take::Decided(self.charge_now(request))
    }
}

impl Shard {
    fn find(&mut self, hash: u64, key: &str) -> Option<&mut Counter> {
        let entries = self.counters.raw_entry_mut_v1();
        match entries.from_key_hashed_nocheck(hash, key) {
            RawEntryMut::Occupied(known) => Some(known.into_mut()),
            RawEntryMut::Vacant(_) => None,
        }
    }

    /// Adds a key that is not there.
    fn insert(&mut self, hash: u64, key: &str, counter: Counter) {
        let entries = self.counters.raw_entry_mut_v1();
        if let RawEntryMut::Vacant(place) = entries.from_key_hashed_nocheck(hash, key) {
            place.insert_hashed_nocheck(hash, key.into(), counter);
        }
    }

    /// Makes room for one more key of a tenant.
    fn make_room(&mut self, keys_max: usize, now_ms: u64, tenant: u64) {
        if self.until_sweep == 0 {
            self.counters.retain(|_, counter| counter.reset_ms > now_ms);
            // As many as are alive: sweeping costs a constant amount per new key, also during a flood.
            self.until_sweep = self.counters.len().max(SWEEP_KEYS_MIN);
        }
        self.until_sweep -= 1;
        if self.counters.len() >= keys_max {
            self.give_up_one(now_ms, tenant);
        }
    }

    fn give_up_one(&mut self, now_ms: u64, tenant: u64) {
        let len = self.counters.len();
        let candidates = (0..CANDIDATES.min(len)).map(|step| (self.cursor + step) % len);
        let given_up = candidates.min_by_key(|index| {
            let counter = self.counters.get_index(*index);
            counter.map(|(_, counter)| {
                let is_open = counter.reset_ms > now_ms;
                (is_open, counter.tenant != tenant, counter.reset_ms)
            })
        });
        self.cursor = (self.cursor + CANDIDATES) % len.max(1);
        if let Some(index) = given_up {
            self.counters.swap_remove_index(index);
        }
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
            standing: Some(Standing {
                count: self.count,
                reset_ms: self.reset_ms,
            }),
        }
    }

    /// What the window has no room for fills those that follow; the counter then is the one of the last of them. Returns
    /// the time until that opens.
    fn charge(&mut self, request: &LimitRequest<'_>) -> u64 {
        let limit = request.limit.max(1);
        let length_ms = request.window.length_ms(request.now_ms);
        let count = self.count.saturating_add(request.weight);
        let following = count.saturating_sub(1) / limit;
        self.count = count - following * limit;
        let later_ms = following.saturating_mul(length_ms);
        let most_ms = length_ms.saturating_mul(1 + DEBT_WINDOWS_MAX);
        let reset_ms = self.reset_ms.saturating_add(later_ms);
        self.reset_ms = reset_ms.min(request.now_ms.saturating_add(most_ms));
        let opens_ms = self.reset_ms.saturating_sub(length_ms);
        opens_ms.saturating_sub(request.now_ms)
    }
}
