//! Cache of a schema registry. Record validation never blocks: missing schemas are fetched between
//! two attempts.

use std::{
    collections::{BTreeSet, HashMap},
    mem,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use futures::future::{Either, select};
use parking_lot::Mutex;
use tidegate_policy::{ApiInfo, ResourceError, Services, budget::Permit};

use super::schema::Schema;
use crate::support::schema_registry::{self, SchemaFetchError};

/// Maximum number of schema IDs queued for fetching.
const PENDING_MAX: usize = 64;
/// Maximum number of cached IDs; clients choose the IDs.
const CACHE_ENTRIES_MAX: usize = 1024;
/// How long a failed lookup is cached.
const NEGATIVE_TTL_MS: u64 = 10_000;
/// Grace period in which a newly registered schema may be missing, while it replicates among the
/// registry's nodes.
const REPLICATION_LAG_MS: u64 = 1_000;
/// Backoff after the registry fails to respond.
const RETRY_BACKOFF_MS: u64 = 1_000;
/// Total timeout for fetching schemas; clients give up after 30 seconds by default.
const FETCH_TIMEOUT: Duration = Duration::from_secs(20);

/// Result of looking up a schema ID.
#[derive(Clone, Debug)]
pub(super) enum SchemaLookup {
    Schema(Arc<Schema>),
    /// A schema of another topic.
    OtherTopic,
    NotFound,
    /// A schema that cannot be used, for this reason.
    Unusable(String),
}

/// Cache entry of a schema ID.
#[derive(Clone, Debug)]
struct CacheEntry {
    found: SchemaLookup,
    /// The schema's subjects, if they are checked.
    subjects: Arc<[String]>,
    /// When a negative result takes effect, in Unix milliseconds.
    from_ms: u64,
    /// When a negative result expires, in Unix milliseconds.
    until_ms: u64,
    _memory: Option<Arc<Permit>>,
}

/// A schema registry and its cache.
#[derive(Debug)]
pub(super) struct RegistryCache {
    /// Its name among the resources of the API.
    resource: String,
    /// Whether records must use a schema registered for their topic.
    has_subjects: bool,
    cache: ArcSwap<HashMap<u32, CacheEntry>>,
    /// IDs waiting to be fetched.
    pending: Mutex<BTreeSet<u32>>,
    /// Allows one fetch at a time; other callers wait for its result. Only the holder writes to
    /// `cache`.
    fetch_lock: futures::lock::Mutex<()>,
    /// Earliest time of the next request after a failure.
    retry_at_ms: AtomicU64,
}

impl RegistryCache {
    pub(super) fn new(resource: &str, has_subjects: bool) -> Self {
        Self {
            resource: resource.to_owned(),
            has_subjects,
            cache: ArcSwap::default(),
            pending: Mutex::default(),
            fetch_lock: futures::lock::Mutex::default(),
            retry_at_ms: AtomicU64::new(0),
        }
    }

    /// Looks up a schema ID for a record of `topic`. On a miss, queues it for
    /// [`RegistryCache::fetch`].
    pub(super) fn find(&self, id: u32, topic: &str, now_ms: u64) -> Option<SchemaLookup> {
        if let Some(cached) = self.cache.load().get(&id) {
            let found = match &cached.found {
                SchemaLookup::Schema(_) if self.has_subjects && !cached.is_for_topic(topic) => {
                    SchemaLookup::OtherTopic
                }
                found => found.clone(),
            };
            // A schema ID is immutable.
            let is_permanent = matches!(found, SchemaLookup::Schema(_));
            if is_permanent || (cached.from_ms..cached.until_ms).contains(&now_ms) {
                return Some(found);
            }
        }
        let mut pending = self.pending.lock();
        if pending.len() < PENDING_MAX {
            pending.insert(id);
        }
        None
    }

    /// Fetches the queued IDs. Any that time out are queued again by the next lookup.
    pub(super) async fn fetch(&self, api: &ApiInfo, services: &Services) {
        let fetching = Box::pin(self.fetch_pending(api, services));
        let deadline = services.tasks.sleep(FETCH_TIMEOUT);
        if let Either::Right(((), _unfinished)) = select(fetching, deadline).await {
            let (api, resource) = (&*api.id, &*self.resource);
            tracing::warn!(
                resource,
                tidegate.api.id = api,
                "schema registry request timed out"
            );
        }
    }

    async fn fetch_pending(&self, api: &ApiInfo, services: &Services) {
        let _guard = self.fetch_lock.lock().await;
        let pending = mem::take(&mut *self.pending.lock());
        let now_ms = || services.time_and_random.now_ms();
        for id in pending {
            if now_ms() < self.retry_at_ms.load(Ordering::Relaxed) {
                return;
            }
            let mut memory = None;
            let (found, subjects) = match self.fetch_one(id, api, services).await {
                Ok((schema, bytes, subjects)) => {
                    let clear = || self.cache.store(Arc::default());
                    memory = Some(schema_registry::cache_memory(bytes, services, clear));
                    (SchemaLookup::Schema(Arc::new(schema)), subjects)
                }
                Err(error @ (SchemaFetchError::Unusable(_) | SchemaFetchError::NotASchema)) => {
                    (SchemaLookup::Unusable(error.to_string()), Vec::new())
                }
                Err(SchemaFetchError::Resource(ResourceError::Unexpected(_))) => {
                    (SchemaLookup::NotFound, Vec::new())
                }
                Err(SchemaFetchError::Resource(error)) => {
                    let (api, resource) = (&*api.id, &*self.resource);
                    tracing::warn!(%error, resource, tidegate.api.id = api, "cannot fetch a schema from the registry");
                    let retry_at_ms = now_ms() + RETRY_BACKOFF_MS;
                    self.retry_at_ms.store(retry_at_ms, Ordering::Relaxed);
                    return;
                }
            };
            let fetched_ms = now_ms();
            let from_ms = if matches!(found, SchemaLookup::NotFound) {
                self.missing_from_ms(id, fetched_ms)
            } else {
                0
            };
            let cached = CacheEntry {
                found,
                subjects: subjects.into(),
                from_ms,
                until_ms: fetched_ms + NEGATIVE_TTL_MS,
                _memory: memory.map(Arc::new),
            };
            self.insert(id, cached);
        }
    }

    /// Returns when an ID that the registry lacks at `now_ms` starts to count as missing.
    fn missing_from_ms(&self, id: u32, now_ms: u64) -> u64 {
        let cached = self.cache.load();
        let missing = cached.get(&id).filter(|cached| {
            let is_missing = matches!(cached.found, SchemaLookup::NotFound);
            is_missing && now_ms < cached.until_ms
        });
        missing.map_or(now_ms + REPLICATION_LAG_MS, |cached| cached.from_ms)
    }

    /// Gets the schema of an ID, the size of its text, and its subjects if they matter.
    async fn fetch_one(
        &self,
        id: u32,
        api: &ApiInfo,
        services: &Services,
    ) -> Result<(Schema, usize, Vec<String>), SchemaFetchError> {
        let (resource, resources) = (&self.resource, &api.resources);
        let (schema, bytes) = schema_registry::fetch(resource, id, resources, services).await?;
        let subjects = match self.has_subjects {
            true => schema_registry::subjects(resource, id, resources, services).await?,
            false => Vec::new(),
        };
        Ok((schema, bytes, subjects))
    }

    fn insert(&self, id: u32, newest: CacheEntry) {
        let mut cache = (**self.cache.load()).clone();
        if cache.len() >= CACHE_ENTRIES_MAX {
            cache.retain(|_, cache| matches!(cache.found, SchemaLookup::Schema(_)));
        }
        if cache.len() >= CACHE_ENTRIES_MAX {
            cache.clear();
        }
        cache.insert(id, newest);
        self.cache.store(Arc::new(cache));
    }
}

impl CacheEntry {
    /// Returns true if the schema is registered for the values of a topic.
    fn is_for_topic(&self, topic: &str) -> bool {
        let mut subjects = self.subjects.iter();
        subjects.any(|subject| subject.strip_suffix("-value") == Some(topic))
    }
}
