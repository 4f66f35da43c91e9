//! Keeps a cache of the EndpointSlices or the Services of a namespace up to date.

use std::{fmt::Debug, mem, time::Duration};

use futures::{StreamExt as _, stream::BoxStream};
use k8s_openapi::NamespaceResourceScope;
use kube::{
    Api, Resource,
    runtime::watcher::{self, Event, watcher},
};
use serde::de::DeserializeOwned;
use tidegate_edge_transport::upstream::UpstreamPools;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::transport::{Connection, PAGES_MAX, WatchScope};
use crate::{
    causes::error_chain,
    discovery::provider::{BACKOFF, DiscoveryError, QUERY_INTERVAL_MIN},
};

/// Objects of one page of a list.
const PAGE_OBJECTS: u32 = 500;

/// Maximum objects of one kind in a namespace.
const OBJECTS_MAX: usize = PAGES_MAX * PAGE_OBJECTS as usize;

/// Time without a failure that resets the backoff. A list does not, because each watch after it may fail.
const BACKOFF_RESET: Duration = Duration::from_secs(10);

/// Status of an account that lacks a right.
const FORBIDDEN: u16 = 403;

/// Status of versions that are too old.
const GONE: u16 = 410;

/// Holds what is kept of the objects of one kind.
pub(super) trait Store: Default + 'static {
    type Object: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned
        + Send;

    /// The selector of the objects that matter.
    const LABELS: Option<&str> = None;

    /// Inserts or replaces an object by name.
    fn put(&mut self, object: &Self::Object);

    fn remove(&mut self, object: &Self::Object);

    fn count(&self) -> usize;

    /// Returns the empty store for the next list.
    fn successor(&self) -> Self {
        Self::default()
    }
}

/// What is known of a namespace.
#[derive(Default)]
pub(super) struct Cache<S> {
    /// `None` until the first list is complete.
    pub(super) objects: Option<S>,
    /// Why the objects may be out of date.
    pub(super) failure: Option<String>,
    /// Counts the lists, failures and recoveries, which concern every service.
    pub(super) generation: u64,
}

impl<S> Cache<S> {
    fn set_failure(&mut self, failure: Option<String>) {
        self.failure = failure;
        self.generation += 1;
    }
}

/// The only writer of a [`Cache`].
pub(super) struct Reflector<S: Store> {
    scope: WatchScope,
    pools: UpstreamPools,
    cache: watch::Sender<Cache<S>>,
    connection: Connection,
    events: BoxStream<'static, watcher::Result<Event<S::Object>>>,
    /// The pages of an incomplete list, which no group may see.
    listed: S,
}

impl<S: Store> Reflector<S> {
    pub(super) fn new(
        scope: WatchScope,
        pools: UpstreamPools,
        cache: watch::Sender<Cache<S>>,
    ) -> Self {
        let connection = Connection::new(scope.clone(), pools.clone());
        let config = watcher::Config {
            label_selector: S::LABELS.map(str::to_owned),
            page_size: Some(PAGE_OBJECTS),
            ..watcher::Config::default()
        };
        Self {
            events: watcher(Api::default_namespaced(connection.client.clone()), config).boxed(),
            listed: S::default(),
            connection,
            scope,
            pools,
            cache,
        }
    }

    /// Updates the cache until it is dropped.
    pub(super) async fn run(mut self) {
        let mut backoff = BACKOFF;
        loop {
            let started = Instant::now();
            let failure = match self.follow().await {
                error @ DiscoveryError::Status(FORBIDDEN) => format!(
                    "{error}; allow the account to list and watch {} in the namespace {}",
                    S::Object::plural(&()),
                    self.scope.namespace
                ),
                error => error_chain(&error),
            };
            self.cache
                .send_modify(|cache| cache.set_failure(Some(failure)));
            if started.elapsed() >= BACKOFF_RESET {
                backoff.reset();
            }
            sleep(backoff.next_delay()).await;
        }
    }

    /// Applies events until a failure. A watch that cannot be opened is tried again from the same version. After any
    /// other failure the objects are listed again.
    async fn follow(&mut self) -> DiscoveryError {
        loop {
            let is_failing = self.cache.borrow().failure.is_some();
            let event = tokio::select! {
                biased;
                Some(event) = self.events.next() => event,
                never = &mut self.connection.driver => match never {},
                // A resumed watch has no event if nothing changed during the failure.
                _ = self.connection.is_watching.wait_for(|is| *is), if is_failing => {
                    self.cache.send_modify(|cache| cache.set_failure(None));
                    continue;
                }
            };
            let can_resume = matches!(event, Err(watcher::Error::WatchStartFailed(_)));
            let is_list = matches!(event, Err(watcher::Error::InitialListFailed(_)));
            match event.map_err(cause).and_then(|event| self.apply(event)) {
                Ok(()) => {}
                Err(DiscoveryError::Status(GONE)) if !is_list => {
                    self.restart();
                    sleep(QUERY_INTERVAL_MIN).await;
                }
                Err(error) if can_resume => return error,
                Err(error) => {
                    self.restart();
                    return error;
                }
            }
        }
    }

    fn restart(&mut self) {
        *self = Self::new(self.scope.clone(), self.pools.clone(), self.cache.clone());
    }

    fn apply(&mut self, event: Event<S::Object>) -> Result<(), DiscoveryError> {
        match event {
            Event::Init => {
                let next = self.cache.borrow().objects.as_ref().map(S::successor);
                self.listed = next.unwrap_or_default();
            }
            Event::InitApply(object) => self.listed.put(&object),
            Event::InitDone => self.cache.send_modify(|cache| {
                cache.objects = Some(mem::take(&mut self.listed));
                cache.set_failure(None);
            }),
            Event::Apply(object) => return self.update(|store| store.put(&object)),
            Event::Delete(object) => return self.update(|store| store.remove(&object)),
        }
        Ok(())
    }

    fn update(&self, change: impl FnOnce(&mut S)) -> Result<(), DiscoveryError> {
        let mut count = 0;
        self.cache.send_modify(|cache| {
            let store = cache.objects.get_or_insert_default();
            change(store);
            count = store.count();
            if cache.failure.is_some() {
                cache.set_failure(None);
            }
        });
        if count > OBJECTS_MAX {
            return Err(DiscoveryError::InvalidResponse("too many objects"));
        }
        Ok(())
    }
}

/// Converts an error of the watcher. Its own text is not used, because it may quote a whole response.
fn cause(error: watcher::Error) -> DiscoveryError {
    use watcher::Error;
    let unreadable =
        DiscoveryError::InvalidResponse("not a list or an event of the watched objects");
    match error {
        Error::WatchError(status) | Error::WatchFailed(kube::Error::Api(status)) => {
            DiscoveryError::Status(status.code)
        }
        Error::NoResourceVersion => DiscoveryError::InvalidResponse("no resource version"),
        Error::InitialListFailed(error)
        | Error::WatchStartFailed(error)
        | Error::WatchFailed(error) => match error {
            kube::Error::Service(error) => error.downcast().map_or(unreadable, |error| *error),
            kube::Error::SerdeError(error) => error.into(),
            _ => unreadable,
        },
    }
}
