//! The schemas of a registry. Nobody waits while records are looked at: what is missing then is fetched between two looks.

use std::collections::{BTreeSet, HashMap};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::future::{Either, select};
use parking_lot::Mutex;
use tidegate_policy::{ApiFacts, ResourceError, Services};

use super::schema::Schema;
use crate::support::schema_registry::{self, NoSchema};

/// Most schemas that are fetched at a time.
const WANTED_MAX: usize = 64;
/// Most ids of which something is remembered: clients choose ids.
const KNOWN_MAX: usize = 1024;
/// How long the registry is not asked again for what it did not have.
const VAIN_MS: u64 = 10_000;
/// How long it may not have a schema that was just registered: its nodes hear of it one after the other.
const LAG_MS: u64 = 1_000;
/// How long a registry is left alone that did not answer.
const REST_MS: u64 = 1_000;
/// Longest time that a client waits for schemas, however many they are: by default it gives up after 30 seconds.
const FETCH_TIME: Duration = Duration::from_secs(20);

/// What the registry has for an id.
#[derive(Clone, Debug)]
pub(super) enum Found {
    Schema(Arc<Schema>),
    /// A schema of another topic.
    Elsewhere,
    Nothing,
    /// A schema that cannot be used, for this reason.
    Unusable(String),
}

/// What is known of an id.
#[derive(Clone, Debug)]
struct Known {
    found: Found,
    /// Where the schema belongs, if that matters.
    subjects: Arc<[String]>,
    /// From when on that counts, in milliseconds since 1970.
    from_ms: u64,
    /// When the registry may say something else of what it did not have, in milliseconds since 1970.
    until_ms: u64,
}

/// A registry, and what is known of it.
#[derive(Debug)]
pub(super) struct Registered {
    /// Its name among the resources of the API.
    resource: String,
    /// Whether records may only follow schemas of their topic.
    has_subjects: bool,
    known: ArcSwap<HashMap<u32, Known>>,
    /// Ids that nobody has asked for yet.
    wanted: Mutex<BTreeSet<u32>>,
    /// Whose turn it is to ask: the others wait for what it brings. Only who has it writes to `known`.
    turn: futures::lock::Mutex<()>,
    /// When the registry may be asked again after a failure.
    asked_from_ms: AtomicU64,
}

impl Registered {
    pub(super) fn new(resource: &str, has_subjects: bool) -> Self {
        Self {
            resource: resource.to_owned(),
            has_subjects,
            known: ArcSwap::default(),
            wanted: Mutex::default(),
            turn: futures::lock::Mutex::default(),
            asked_from_ms: AtomicU64::new(0),
        }
    }

    /// What is known of an id in a record of `topic`. If that is nothing, [`Registered::fetch`] asks for it.
    pub(super) fn find(&self, id: u32, topic: &str, now_ms: u64) -> Option<Found> {
        if let Some(known) = self.known.load().get(&id) {
            let found = match &known.found {
                Found::Schema(_) if self.has_subjects && !known.is_of(topic) => Found::Elsewhere,
                found => found.clone(),
            };
            // An id never changes its meaning.
            let is_lasting = matches!(found, Found::Schema(_));
            if is_lasting || (known.from_ms..known.until_ms).contains(&now_ms) {
                return Some(found);
            }
        }
        let mut wanted = self.wanted.lock();
        if wanted.len() < WANTED_MAX {
            wanted.insert(id);
        }
        None
    }

    /// Asks the registry for what was missing. What it has not said in time is wanted again at the next look.
    pub(super) async fn fetch(&self, api: &ApiFacts, services: &Services) {
        let asking = Box::pin(self.fetch_wanted(api, services));
        let late = services.tasks.sleep(FETCH_TIME);
        if let Either::Right(((), _unfinished)) = select(asking, late).await {
            let (api, resource) = (&*api.id, &*self.resource);
            tracing::warn!(
                resource,
                tidegate.api.id = api,
                "a schema registry takes too long"
            );
        }
    }

    async fn fetch_wanted(&self, api: &ApiFacts, services: &Services) {
        let _turn = self.turn.lock().await;
        let wanted = mem::take(&mut *self.wanted.lock());
        let now_ms = || services.ambient.now_ms();
        for id in wanted {
            if now_ms() < self.asked_from_ms.load(Ordering::Relaxed) {
                return;
            }
            let (found, subjects) = match self.ask(id, api, services).await {
                Ok((schema, subjects)) => (Found::Schema(Arc::new(schema)), subjects),
                Err(NoSchema::Unusable(reason)) => (Found::Unusable(reason), Vec::new()),
                Err(NoSchema::Resource(ResourceError::Unexpected(_))) => {
                    (Found::Nothing, Vec::new())
                }
                Err(NoSchema::Resource(error)) => {
                    let (api, resource) = (&*api.id, &*self.resource);
                    tracing::warn!(%error, resource, tidegate.api.id = api, "no schema from a registry");
                    let rested_ms = now_ms() + REST_MS;
                    self.asked_from_ms.store(rested_ms, Ordering::Relaxed);
                    return;
                }
            };
            let answered_ms = now_ms();
            let from_ms = if matches!(found, Found::Nothing) {
                self.missing_from_ms(id, answered_ms)
            } else {
                0
            };
            let known = Known {
                found,
                subjects: subjects.into(),
                from_ms,
                until_ms: answered_ms + VAIN_MS,
            };
            self.remember(id, known);
        }
    }

    /// From when on an id counts as one without a schema, of which the registry has none at `now_ms`.
    fn missing_from_ms(&self, id: u32, now_ms: u64) -> u64 {
        let known = self.known.load();
        let missing = known.get(&id).filter(|known| {
            let is_missing = matches!(known.found, Found::Nothing);
            is_missing && now_ms < known.until_ms
        });
        missing.map_or(now_ms + LAG_MS, |known| known.from_ms)
    }

    /// Gets the schema of an id, and its subjects if they matter.
    async fn ask(
        &self,
        id: u32,
        api: &ApiFacts,
        services: &Services,
    ) -> Result<(Schema, Vec<String>), NoSchema> {
        let (resource, resources) = (&self.resource, &api.resources);
        let schema = schema_registry::fetch(resource, id, resources, services).await?;
        let subjects = match self.has_subjects {
            true => schema_registry::subjects(resource, id, resources, services).await?,
            false => Vec::new(),
        };
        Ok((schema, subjects))
    }

    fn remember(&self, id: u32, newest: Known) {
        let mut known = (**self.known.load()).clone();
        if known.len() >= KNOWN_MAX {
            known.retain(|_, known| matches!(known.found, Found::Schema(_)));
        }
        if known.len() >= KNOWN_MAX {
            known.clear();
        }
        known.insert(id, newest);
        self.known.store(Arc::new(known));
    }
}

impl Known {
    /// Whether the schema is one for the values in a topic.
    fn is_of(&self, topic: &str) -> bool {
        let mut subjects = self.subjects.iter();
        subjects.any(|subject| subject.strip_suffix("-value") == Some(topic))
    }
}
