//! The schemas and subjects of one registry, which all steps of an API share.

use std::{
    collections::{BTreeSet, HashMap},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwap;
use futures::future::{Either, select};
use parking_lot::Mutex;
use tidegate_expression::Scope as _;
use tidegate_policy::{ContentProvider, KafkaConnection, KafkaRecord, Services, budget::Permit};

use super::{
    error::DecodeError,
    misses::{Misses, Query},
    schema::Schema,
    subjects,
};
use crate::support::{
    schema_id::SchemaId,
    schema_registry::{self, SchemaFetchError},
};

/// Maximum number of cached IDs; clients choose the IDs.
const ENTRIES_MAX: usize = 1024;
/// The number of IDs that stay cached beyond the API's share of memory. A batch needs all its schemas at once.
const ENTRIES_MIN: usize = 16;
/// Maximum length of a subject in bytes, which bounds the memory of queries.
const SUBJECT_BYTES_MAX: usize = 1024;
/// Total timeout for the queued queries; clients give up after 30 seconds by default.
const FETCH_TIMEOUT: Duration = Duration::from_secs(20);

/// Values by ID, with their memory. Only the holder of the fetch lock inserts.
#[derive(Debug)]
struct Entries<T>(ArcSwap<HashMap<SchemaId, Entry<T>>>);

type Entry<T> = (Arc<T>, Arc<Permit>);

impl<T> Entries<T> {
    fn get(&self, id: SchemaId) -> Option<Arc<T>> {
        self.0.load().get(&id).map(|(value, _)| Arc::clone(value))
    }

    fn insert(&self, id: SchemaId, value: T, bytes: usize, services: &Services) {
        let mut entries_max = ENTRIES_MAX;
        let memory = schema_registry::cache_memory(bytes, services, || entries_max = ENTRIES_MIN);
        let mut entries = (**self.0.load()).clone();
        if entries.len() >= entries_max {
            entries.clear();
        }
        entries.insert(id, (Arc::new(value), Arc::new(memory)));
        self.0.store(Arc::new(entries));
    }
}

/// A schema registry and its cache.
#[derive(Debug)]
pub(crate) struct RegistryCache {
    /// Its name among the resources of the API.
    pub(super) name: String,
    pub(super) provider: Arc<dyn ContentProvider>,
    schemas: Entries<Schema>,
    subjects: Entries<BTreeSet<String>>,
    misses: Mutex<Misses>,
    /// Allows one fetch at a time; other callers wait for its result.
    fetch_lock: futures::lock::Mutex<()>,
}

impl RegistryCache {
    pub(super) fn new(name: &str, provider: &Arc<dyn ContentProvider>) -> Self {
        Self {
            name: name.to_owned(),
            provider: Arc::clone(provider),
            schemas: Entries(ArcSwap::default()),
            subjects: Entries(ArcSwap::default()),
            misses: Mutex::default(),
            fetch_lock: futures::lock::Mutex::default(),
        }
    }

    /// Returns the schema that a record names.
    pub(crate) fn schema(
        &self,
        id: SchemaId,
        record: &KafkaRecord,
        connection: &KafkaConnection,
    ) -> Result<Arc<Schema>, DecodeError> {
        self.schemas
            .get(id)
            .ok_or_else(|| self.miss(Query { id, subject: None }, record, connection))
    }

    /// Checks that the schema that a record names is registered under a subject.
    pub(crate) fn check_subject(
        &self,
        id: SchemaId,
        subject: String,
        record: &KafkaRecord,
        connection: &KafkaConnection,
    ) -> Result<(), DecodeError> {
        if subject.len() > SUBJECT_BYTES_MAX {
            return Err(DecodeError::Unusable(format!(
                "its subject has more than {SUBJECT_BYTES_MAX} bytes"
            )));
        }
        let query = Query {
            id,
            subject: Some(subject),
        };
        if self.contains(&query) {
            Ok(())
        } else {
            Err(self.miss(query, record, connection))
        }
    }

    fn contains(&self, query: &Query) -> bool {
        match &query.subject {
            Some(subject) => self
                .subjects
                .get(query.id)
                .is_some_and(|all| all.contains(subject)),
            None => self.schemas.get(query.id).is_some(),
        }
    }

    fn miss(
        &self,
        query: Query,
        record: &KafkaRecord,
        connection: &KafkaConnection,
    ) -> DecodeError {
        let now_ms = connection.time_and_random().now_ms();
        self.misses.lock().lookup(query, record, now_ms)
    }

    /// Sends the queued queries for the API `api`. The next lookup queues an unfinished one again.
    pub(super) async fn fetch(&self, api: &str, services: &Services) {
        let has_due = self
            .misses
            .lock()
            .has_due(services.time_and_random.now_ms());
        if !has_due && self.fetch_lock.try_lock().is_some() {
            return;
        }
        let fetching = pin!(self.fetch_due(api, services));
        if let Either::Right(_) = select(fetching, services.tasks.sleep(FETCH_TIMEOUT)).await {
            self.report_outage("no response in time", api, services);
        }
    }

    async fn fetch_due(&self, api: &str, services: &Services) {
        let _guard = self.fetch_lock.lock().await;
        let now_ms = || services.time_and_random.now_ms();
        let due = self.misses.lock().take_due(now_ms());
        for (query, stored) in due.into_iter().filter(|(query, _)| !self.contains(query)) {
            let (id, sent_ms) = (query.id, now_ms());
            let result = match self.fetch_one(&query, services).await {
                Ok(()) if self.contains(&query) => Ok(()),
                Ok(()) | Err(SchemaFetchError::Missing) => {
                    Err(DecodeError::Invalid(query.absence()))
                }
                Err(SchemaFetchError::Unusable(reason)) => {
                    Err(DecodeError::Unusable(format!("schema {id}: {reason:.500}")))
                }
                Err(error) => Err(DecodeError::Pending(format!("schema {id}: {error}"))),
            };
            self.misses
                .lock()
                .record(query, stored, result.clone(), sent_ms..now_ms());
            if let Err(DecodeError::Pending(error)) = result {
                return self.report_outage(&error, api, services);
            }
        }
    }

    async fn fetch_one(&self, query: &Query, services: &Services) -> Result<(), SchemaFetchError> {
        let (provider, id) = (&*self.provider, query.id);
        if query.subject.is_some() {
            let all = subjects::fetch(provider, id, services).await?;
            let bytes = all.iter().map(String::len).sum();
            self.subjects.insert(id, all, bytes, services);
        } else {
            let (schema, bytes) = schema_registry::fetch(provider, id, services).await?;
            self.schemas.insert(id, schema, bytes, services);
        }
        Ok(())
    }

    fn report_outage(&self, error: &str, api: &str, services: &Services) {
        let resource = self.name.as_str();
        tracing::warn!(
            error,
            resource,
            tidegate.api.id = api,
            "cannot fetch a schema from the registry"
        );
        let cause = format!("the schema registry '{resource}' failed: {error}");
        self.misses
            .lock()
            .record_outage(cause, services.time_and_random.now_ms());
    }
}
