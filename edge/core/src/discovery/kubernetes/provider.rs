//! Reads the endpoints of one service from a shared watch.

use std::{
    cell::RefCell,
    rc::{Rc, Weak},
};

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::upstream::UpstreamPools;
use tokio::{sync::watch, task::AbortHandle};

use super::{
    port::PortSelector,
    reflector::{Cache, Reflector},
    transport::WatchScope,
};
use crate::discovery::{
    Instance,
    provider::{DiscoveryError, Provider},
};

/// The EndpointSlices of a service.
#[derive(Debug, Clone)]
pub(crate) struct KubernetesSource {
    pub(in crate::discovery) scope: WatchScope,
    pub(in crate::discovery) service: Box<str>,
    pub(in crate::discovery) port: PortSelector,
}

/// The running watches. Each stops with its last subscriber.
#[derive(Default)]
pub(crate) struct SliceWatches(RefCell<Vec<Weak<SharedWatch>>>);

struct SharedWatch {
    scope: WatchScope,
    cache: watch::Receiver<Cache>,
    task: AbortHandle,
}

impl Drop for SharedWatch {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl SliceWatches {
    /// Returns a provider for `source`. Its watch starts on the current local runtime, unless it is running.
    pub(in crate::discovery) fn subscribe(
        &self,
        source: &KubernetesSource,
        pools: &UpstreamPools,
    ) -> Box<dyn Provider> {
        let mut watches = self.0.borrow_mut();
        let running = watches
            .iter()
            .filter_map(Weak::upgrade)
            .find(|it| it.scope == source.scope);
        let shared = running.unwrap_or_else(|| {
            let (sender, cache) = watch::channel(Cache::default());
            let scope = source.scope.clone();
            let reflector = Reflector::new(scope.clone(), pools.clone(), sender);
            let task = tokio::task::spawn_local(reflector.run()).abort_handle();
            let shared = Rc::new(SharedWatch { scope, cache, task });
            watches.retain(|it| it.strong_count() > 0);
            watches.push(Rc::downgrade(&shared));
            shared
        });
        Box::new(Subscriber {
            source: source.clone(),
            cache: shared.cache.clone(),
            _watch: shared,
            generation: 0,
            version: None,
        })
    }
}

struct Subscriber {
    source: KubernetesSource,
    cache: watch::Receiver<Cache>,
    _watch: Rc<SharedWatch>,
    /// The generation of the cache that was last reported.
    generation: u64,
    /// The version of the service that was last reported.
    version: Option<u64>,
}

impl Subscriber {
    /// Returns what has not been reported yet.
    fn take_change(&mut self) -> Option<Result<Vec<Instance>, DiscoveryError>> {
        let KubernetesSource { service, port, .. } = &mut self.source;
        let cache = self.cache.borrow_and_update();
        let version = cache.slices.as_ref().map(|slices| slices.version(service));
        let is_unchanged = std::mem::replace(&mut self.version, version) == version;
        match &cache.failure {
            _ if is_unchanged && self.generation == cache.generation => return None,
            Some(failure) if is_unchanged => {
                self.generation = cache.generation;
                return Some(Err(DiscoveryError::Watch(failure.clone())));
            }
            // The last known endpoints come first, and the failure with the next call.
            Some(_) => {}
            None => self.generation = cache.generation,
        }
        Some(cache.slices.as_ref()?.instances(service, port))
    }
}

impl Provider for Subscriber {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(async move {
            loop {
                if let Some(change) = self.take_change() {
                    return change;
                }
                if self.cache.changed().await.is_err() {
                    return Err(DiscoveryError::Watch("the watch has stopped".to_owned()));
                }
            }
        })
    }

    fn needs_backoff(&self) -> bool {
        false
    }
}
