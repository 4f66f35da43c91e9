//! The local state that the effects of the session change.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Instant as Clock,
};

use bytes::Bytes;
use tidegate_proto::sync::v1::RelayedEdge;
use tidegate_sync::edge::{Alarm, AlarmCode, Floors, Input, Preparation};
use tidegate_view::VerifiedView;

use crate::{
    activation::Activation,
    answers::Answers,
    cache::{Cache, CacheWriter, Part, StoreError},
    node_state::NodeState,
    quota::SharedCounters,
    relay::{Relay, Reports},
};

/// The parts of this machine a session changes.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) cache: Mutex<CacheWriter>,
    pub(crate) activation: Arc<Activation>,
    pub(crate) state: Arc<NodeState>,
    pub(crate) answers: Arc<Answers>,
    /// Named under the pepper, if owners in the control plane have them.
    pub(crate) counters: Option<Arc<SharedCounters>>,
}

impl Local {
    /// Uses and keeps the key of API-key hashes; an empty one comes from a node that does not give it.
    pub(crate) async fn keep_pepper(self: &Arc<Self>, pepper: Bytes) {
        if !pepper.is_empty() {
            self.activation.set_pepper(&pepper);
            if let Some(counters) = &self.counters {
                counters.name_under(&pepper);
            }
            let local = Arc::clone(self);
            blocking(move || local.store(Part::Pepper, move |cache| cache.keep_pepper(&pepper)))
                .await;
        }
    }

    /// The same with the key of encrypted properties.
    pub(crate) async fn keep_property_key(self: &Arc<Self>, key: Bytes) {
        if !key.is_empty() {
            self.activation.set_property_key(&key);
            let local = Arc::clone(self);
            blocking(move || {
                local.store(Part::PropertyKey, move |cache| {
                    cache.keep_property_key(&key)
                })
            })
            .await;
        }
    }

    /// True if the secrets of the environment are known.
    pub(crate) fn has_secrets(&self) -> bool {
        let cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        cache.cache().has_secrets()
    }

    /// Writes one part of the cache. A failure does not stop an update, because a revoked key must stop working: it
    /// raises an alarm, and the write is retried.
    pub(crate) fn store(
        &self,
        part: Part,
        write: impl Fn(&mut Cache) -> Result<(), StoreError> + Send + 'static,
    ) {
        self.write_cache(|writer| writer.write(part, write));
    }

    /// Calls the cache's writer, raises an alarm if it fails, and reports whether writes are pending.
    pub(crate) fn write_cache(
        &self,
        write: impl FnOnce(&mut CacheWriter) -> Result<(), StoreError>,
    ) {
        let mut writer = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = write(&mut writer) {
            let source = std::error::Error::source(&error).map(|source| format!(": {source}"));
            let detail = format!("{error}{}", source.unwrap_or_default());
            self.state.raise(&Alarm::new(AlarmCode::Cache, detail));
        }
        self.state.set_cache_stale(writer.has_pending());
    }
}

/// What edges that follow through this one have to say; never anything without them.
pub(super) async fn reported(relay: &mut Option<(Arc<Relay>, Reports)>) -> Option<RelayedEdge> {
    match relay {
        Some((_, reports)) => reports.recv().await,
        None => None,
    }
}

pub(super) async fn prepare(local: Arc<Local>, preparation: Preparation) -> Input {
    let begun = Clock::now();
    let working = Arc::clone(&local);
    let refusals = blocking(move || {
        // First: the next process has to know of a version that ends this one.
        let view = Arc::clone(&preparation.view);
        working.write_cache(|writer| writer.store_view(preparation));
        let refusals = working.activation.prepare(&view);
        let spares = working.activation.spares(&view);
        working.store(Part::Spares, move |cache| cache.keep_spares(spares.clone()));
        refusals
    });
    let Some(refusals) = refusals.await else {
        local.state.refused_view(AlarmCode::Incompatible.as_str());
        blocking(move || local.write_cache(CacheWriter::take_back)).await;
        let detail = "a defect of this edge: compiling the view has panicked".to_owned();
        return Input::Unusable { detail };
    };
    let apply_ms = u32::try_from(begun.elapsed().as_millis()).unwrap_or(u32::MAX);
    Input::Prepared { refusals, apply_ms }
}

pub(super) async fn activate(local: Arc<Local>, view: Arc<VerifiedView>, floors: Floors) -> Input {
    blocking(move || {
        local.activation.activate(&view, &local.state);
        local.store(Part::Floor, move |cache| cache.raise_floor(&floors));
    })
    .await;
    Input::Activated
}

/// Runs `work` off the runtime; `None` if it panicked, which is logged.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    match tokio::task::spawn_blocking(work).await {
        Ok(value) => Some(value),
        Err(error) => {
            tracing::error!(%error, "applying the configuration panicked");
            None
        }
    }
}
