//! A worker's view of the active configuration.

use std::{cell::OnceCell, sync::Arc};

use http::header::HOST;
use tidegate_edge_transport::message::RequestParts;
use tidegate_policy::{ApiInfo, Services, alternative_interpretations};

use crate::{
    compile::{Backend, CompiledSnapshot, ServedApi},
    metrics::{ApiCounters, WorkerMetrics},
};

/// The configuration plus the worker's lazily created state for each API: its counters, services and
/// copies of shared metadata.
#[derive(Debug, Default)]
pub(super) struct WorkerSnapshot {
    snapshot: Option<Arc<CompiledSnapshot>>,
    apis: Box<[OnceCell<Box<WorkerApi>>]>,
}

#[derive(Debug)]
struct WorkerApi {
    info: Arc<ApiInfo>,
    context_paths: Box<[Arc<str>]>,
    counters: OnceCell<Arc<ApiCounters>>,
    services: OnceCell<Services>,
}

/// The API a request is for.
#[derive(Debug)]
pub(super) struct Route<'s> {
    pub(super) served: &'s ServedApi,
    pub(super) backend: &'s Backend,
    pub(super) snapshot: &'s CompiledSnapshot,
    pub(super) info: &'s Arc<ApiInfo>,
    pub(super) context_path: &'s str,
    local: &'s WorkerApi,
}

impl<'s> Route<'s> {
    /// Returns the worker's services for this API.
    #[inline]
    pub(super) fn services(&self, worker: &Services) -> &'s Services {
        self.local
            .services
            .get_or_init(|| worker.for_api(&self.info.id))
    }

    /// The context path, shared by all exchanges of the worker.
    pub(super) fn shared_context_path(&self) -> Arc<str> {
        let mut paths = self.local.context_paths.iter();
        let cached = paths.find(|path| ***path == *self.context_path);
        cached.map_or_else(|| Arc::from(self.context_path), Arc::clone)
    }
}

impl WorkerSnapshot {
    pub(super) fn new(snapshot: Option<Arc<CompiledSnapshot>>) -> Self {
        let count = snapshot
            .as_ref()
            .map_or(0, |snapshot| snapshot.apis().len());
        Self {
            snapshot,
            apis: (0..count).map(|_| OnceCell::new()).collect(),
        }
    }

    pub(super) fn snapshot(&self) -> Option<&Arc<CompiledSnapshot>> {
        self.snapshot.as_ref()
    }

    /// Finds the API for a request's host and path on the server that accepted its connection.
    ///
    /// A path matches no API if another interpretation of it belongs to a different API: the first
    /// API's endpoint might serve the other's paths, bypassing its plan.
    pub(super) fn route(&self, request: &RequestParts, server_id: &str) -> Option<Route<'_>> {
        let snapshot = self.snapshot.as_deref()?;
        let router = snapshot.routers().for_server(server_id);
        let host = if router.has_hosts() {
            request.headers.find_text(&HOST)
        } else {
            None
        };
        let path = request.uri.path();
        let found = router.find(host, path)?;
        for read in alternative_interpretations(path) {
            let other = router.find(host, &read);
            other.filter(|other| other.target == found.target)?;
        }
        self.route_at(found.target as usize, found.context_path)
    }

    /// Returns the route to an API for a webhook, which has no context path.
    pub(super) fn route_to(&self, api: &str) -> Option<Route<'_>> {
        self.route_at(self.snapshot.as_ref()?.position(api)?, "/")
    }

    #[inline]
    fn route_at<'s>(&'s self, index: usize, context_path: &'s str) -> Option<Route<'s>> {
        let snapshot = self.snapshot.as_deref()?;
        let served = snapshot.apis().get(index)?;
        let local = self
            .apis
            .get(index)?
            .get_or_init(|| Box::new(WorkerApi::new(served)));
        Some(Route {
            served,
            backend: &served.api.backend,
            snapshot,
            info: &local.info,
            context_path,
            local,
        })
    }

    /// The counters of the route's API.
    pub(super) fn counters<'s>(
        &self,
        route: &Route<'s>,
        metrics: &WorkerMetrics,
    ) -> &'s Arc<ApiCounters> {
        route.local.counters.get_or_init(|| {
            metrics.api(&route.served.api.id, |id| {
                self.snapshot
                    .as_ref()
                    .is_some_and(|snapshot| snapshot.serves(id))
            })
        })
    }
}

impl WorkerApi {
    fn new(served: &ServedApi) -> Self {
        let paths = served
            .api
            .acceptors
            .iter()
            .map(|acceptor| Arc::from(acceptor.path.as_str()));
        Self {
            info: Arc::new(ApiInfo::clone(&served.info)),
            context_paths: paths.collect(),
            counters: OnceCell::new(),
            services: OnceCell::new(),
        }
    }
}
