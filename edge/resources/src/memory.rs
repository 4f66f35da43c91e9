//! `cache`: values in the memory of this edge.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use quick_cache::{Weighter, sync::Cache as Entries};
use tidegate_policies::resources::CacheConfig;
use tidegate_policy::{BoxFuture, Cache, ResourceError, Services};

/// Maximum bytes of one cache.
const BYTES_MAX: u64 = 64 * 1024 * 1024;

const ENTRIES_DEFAULT: u64 = 1000;

/// Upper bound of the configurable entry limit.
const ENTRIES_MAX: u64 = 1_000_000;

/// A bounded cache.
#[derive(Debug)]
pub(crate) struct MemoryCache {
    entries: Entries<Arc<str>, Arc<Entry>, Weight>,
    idle_ms: Option<u64>,
    ttl_ms: Option<u64>,
}

#[derive(Debug)]
struct Entry {
    value: Bytes,
    expires_ms: u64,
    used_ms: AtomicU64,
}

/// An entry's weight is its size, but at least its share of the cache, so that both the byte and
/// entry limits hold.
#[derive(Clone, Copy, Debug)]
struct Weight {
    share: u64,
}

impl Weighter<Arc<str>, Arc<Entry>> for Weight {
    fn weight(&self, key: &Arc<str>, entry: &Arc<Entry>) -> u64 {
        u64::try_from(key.len() + entry.value.len())
            .unwrap_or(u64::MAX)
            .max(self.share)
    }
}

impl MemoryCache {
    pub(crate) fn new(config: &CacheConfig) -> Self {
        let entries_max = config.max_entries_local_heap.unwrap_or(ENTRIES_DEFAULT);
        let entries_max = if entries_max == 0 {
            ENTRIES_DEFAULT
        } else {
            entries_max
        }
        .min(ENTRIES_MAX);
        let share = BYTES_MAX / entries_max;
        let millis = |seconds: Option<u64>| {
            let seconds = seconds.filter(|seconds| *seconds > 0)?;
            Some(seconds.saturating_mul(1000))
        };
        Self {
            entries: Entries::with_weighter(
                usize::try_from(entries_max).unwrap_or(usize::MAX),
                BYTES_MAX,
                Weight { share },
            ),
            idle_ms: millis(config.time_to_idle_seconds),
            ttl_ms: millis(config.time_to_live_seconds),
        }
    }

    fn find(&self, key: &str, now_ms: u64) -> Option<Bytes> {
        let entry = self.entries.get(key)?;
        let is_idle = self.idle_ms.is_some_and(|idle_ms| {
            now_ms.saturating_sub(entry.used_ms.load(Ordering::Relaxed)) >= idle_ms
        });
        if is_idle || entry.expires_ms <= now_ms {
            self.entries.remove(key);
            return None;
        }
        if self.idle_ms.is_some() {
            entry.used_ms.store(now_ms, Ordering::Relaxed);
        }
        Some(entry.value.clone())
    }

    /// Stores a value, with the shorter of the caller's TTL and the configured one.
    fn store(&self, key: &str, value: Bytes, ttl: Option<Duration>, now_ms: u64) {
        let requested = ttl.map(|ttl| u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX));
        let ttl_ms = match (requested, self.ttl_ms) {
            (Some(requested), Some(configured)) => requested.min(configured),
            (Some(only), None) | (None, Some(only)) => only,
            (None, None) => u64::MAX,
        };
        let entry = Entry {
            value,
            expires_ms: now_ms.saturating_add(ttl_ms),
            used_ms: AtomicU64::new(now_ms),
        };
        self.entries.insert(Arc::from(key), Arc::new(entry));
    }
}

impl Cache for MemoryCache {
    fn get<'a>(
        &'a self,
        key: &'a str,
        services: &'a Services,
    ) -> BoxFuture<'a, Result<Option<Bytes>, ResourceError>> {
        let found = self.find(key, services.time_and_random.now_ms());
        Box::pin(std::future::ready(Ok(found)))
    }

    fn put<'a>(
        &'a self,
        key: &'a str,
        value: Bytes,
        time_to_live: Option<Duration>,
        services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        self.store(key, value, time_to_live, services.time_and_random.now_ms());
        Box::pin(std::future::ready(Ok(())))
    }

    fn evict<'a>(
        &'a self,
        key: &'a str,
        _services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        self.entries.remove(key);
        Box::pin(std::future::ready(Ok(())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(idle: u64, ttl: u64, entries: u64) -> MemoryCache {
        MemoryCache::new(&CacheConfig {
            time_to_idle_seconds: Some(idle),
            time_to_live_seconds: Some(ttl),
            max_entries_local_heap: Some(entries),
        })
    }

    #[test]
    fn expires_by_shorter_ttl_and_idle_time() {
        let value = || Bytes::from_static(b"v");
        for (idle, ttl, requested, read_at, is_there) in [
            (0, 0, None, u64::MAX - 1, true),
            (0, 2, None, 1999, true),
            (0, 2, None, 2000, false),
            (0, 2, Some(1), 1000, false),
            (0, 2, Some(9), 2000, false),
            (0, 0, Some(1), 999, true),
            (1, 0, None, 999, true),
            (1, 0, None, 1000, false),
        ] {
            let cache = cache(idle, ttl, 10);
            cache.store("k", value(), requested.map(Duration::from_secs), 0);
            let found = cache.find("k", read_at).is_some();
            assert_eq!(found, is_there, "{idle} {ttl} {requested:?} {read_at}");
        }
        let used = cache(1, 0, 10);
        used.store("k", value(), None, 0);
        assert!(used.find("k", 900).is_some() && used.find("k", 1800).is_some());
        assert!(used.find("k", 2800).is_none());
    }

    #[test]
    fn neither_many_nor_large_values_exceed_the_bounds() {
        let many = cache(0, 0, 100);
        for number in 0..1000 {
            many.store(&number.to_string(), Bytes::from_static(b"v"), None, 0);
        }
        assert!(many.entries.len() <= 100);
        let large = cache(0, 0, 100_000);
        for number in 0..100 {
            large.store(&number.to_string(), vec![0; 2 << 20].into(), None, 0);
        }
        assert!(large.entries.weight() <= BYTES_MAX);
    }
}
