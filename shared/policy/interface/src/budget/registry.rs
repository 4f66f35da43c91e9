//! The totals of an edge, and the shares of its APIs by ID.

use std::{
    array, fmt,
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use ahash::AHashMap;
use parking_lot::Mutex;

use super::{
    memory::Evict,
    resource::{Resource, Shed},
    shares::{ApiShares, PerResource, Permit, Total},
};

/// Evictions for one new cache entry. An evicted entry frees nothing while a client still reads it.
const EVICTIONS_MAX: usize = 8;

/// The budgets of one edge. Clones share them.
#[derive(Clone)]
pub struct Budgets(Arc<Registry>);

struct Registry {
    totals: Arc<PerResource<Total>>,
    apis: Mutex<AHashMap<Arc<str>, ApiShares>>,
    caches: Mutex<Vec<(ApiShares, Weak<dyn Evict>)>>,
}

impl Budgets {
    /// Creates budgets with the given total for each resource.
    pub fn new(total: impl Fn(Resource) -> usize) -> Self {
        let totals = array::from_fn(|index| Total {
            limit: total(Resource::ALL[index]),
            used: AtomicUsize::new(0),
        });
        Self(Arc::new(Registry {
            totals: Arc::new(totals),
            apis: Mutex::default(),
            caches: Mutex::default(),
        }))
    }

    /// Creates budgets with the default totals of one worker, except for `resource`.
    #[must_use]
    pub fn with_total(resource: Resource, total: usize) -> Self {
        Self::new(|other| {
            if other == resource {
                total
            } else {
                other.default_total(1)
            }
        })
    }

    /// Returns the shares of the API with this ID, which all its deployments use. It takes a lock, so keep the result.
    #[must_use]
    pub fn of(&self, api: &str) -> ApiShares {
        let mut apis = self.0.apis.lock();
        if let Some(shares) = apis.get(api) {
            return shares.clone();
        }
        let shares = ApiShares::new(api.into(), Arc::clone(&self.0.totals));
        apis.insert(Arc::clone(shares.api()), shares.clone());
        shares
    }

    /// Returns the shares of work that belongs to no API, such as a connection before its first request.
    #[must_use]
    pub fn unassigned(&self) -> ApiShares {
        self.of("")
    }

    /// Returns the shares of all APIs.
    #[must_use]
    pub fn apis(&self) -> Vec<ApiShares> {
        self.0.apis.lock().values().cloned().collect()
    }

    /// Forgets the APIs whose shares are not in use, with their counts of rejections, unless `keep` accepts them.
    pub fn prune(&self, keep: impl Fn(&ApiShares) -> bool) {
        self.0
            .caches
            .lock()
            .retain(|(_, cache)| cache.strong_count() > 0);
        self.0
            .apis
            .lock()
            .retain(|_, shares| shares.is_referenced() || keep(shares));
    }

    /// Returns the total of a resource.
    #[must_use]
    pub fn total(&self, resource: Resource) -> usize {
        self.0.totals[resource as usize].limit
    }

    /// Returns how much of a resource all APIs hold.
    #[must_use]
    pub fn used(&self, resource: Resource) -> usize {
        self.0.totals[resource as usize].used.load(Relaxed)
    }

    /// Lets [`Budgets::acquire_cache_memory`] evict from a cache of an API. Call it once for each cache.
    pub fn register_cache(&self, shares: &ApiShares, cache: Weak<dyn Evict>) {
        self.0.caches.lock().push((shares.clone(), cache));
    }

    /// Frees the expired entries of all caches, which would otherwise stay until they are looked up or evicted.
    pub fn remove_expired(&self, now_ms: u64) {
        let caches = self.0.caches.lock().clone();
        for cache in caches.iter().filter_map(|(_, cache)| cache.upgrade()) {
            cache.remove_expired(now_ms);
        }
    }

    /// Takes memory for a cache entry. To make room it evicts from the API with the largest caches, and if that frees nothing, from
    /// the API's own. The caller must hold no lock of a cache.
    ///
    /// # Errors
    /// Eviction has not made room.
    pub fn acquire_cache_memory(&self, shares: &ApiShares, bytes: usize) -> Result<Permit, Shed> {
        // Such an entry would empty the caches of all APIs.
        if bytes > self.total(Resource::CacheMemory) / 2 {
            return Err(shares.shed(Resource::CacheMemory));
        }
        for _ in 0..EVICTIONS_MAX {
            if let Some(permit) = shares.try_acquire(Resource::CacheMemory, bytes) {
                return Ok(permit);
            }
            if !self
                .largest_cache_user()
                .is_some_and(|largest| self.evict(&largest, bytes))
            {
                self.evict(shares, bytes);
            }
        }
        shares.acquire(Resource::CacheMemory, bytes)
    }

    fn largest_cache_user(&self) -> Option<ApiShares> {
        let caches = self.0.caches.lock();
        let users = caches.iter().map(|(shares, _)| shares);
        users
            .max_by_key(|shares| shares.held(Resource::CacheMemory))
            .cloned()
    }

    /// Evicts `bytes` from the caches of an API, and at least an eighth, so that evictions are rare. Returns whether that freed memory.
    fn evict(&self, api: &ApiShares, bytes: usize) -> bool {
        let caches: Vec<_> = {
            let all = self.0.caches.lock();
            all.iter()
                .filter(|(owner, _)| owner == api)
                .filter_map(|(_, cache)| cache.upgrade())
                .collect()
        };
        let held = api.held(Resource::CacheMemory);
        for cache in caches {
            cache.evict((held / bytes.max(1)).clamp(1, 8));
        }
        api.held(Resource::CacheMemory) < held
    }
}

/// The default totals of one worker.
impl Default for Budgets {
    fn default() -> Self {
        Self::new(|resource| resource.default_total(1))
    }
}

impl fmt::Debug for Budgets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Budgets").finish_non_exhaustive()
    }
}
