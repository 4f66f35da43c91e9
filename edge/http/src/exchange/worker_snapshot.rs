//! A worker's view of the active configuration.

use std::{cell::OnceCell, sync::Arc};

use http::header::HOST;
use tidegate_edge_transport::message::RequestParts;
use tidegate_policy::{ApiFacts, other_readings};

use crate::{
    compile::{CompiledSnapshot, ServedApi},
    metrics::{ApiCounters, WorkerMetrics},
};

/// The configuration with what the worker keeps for each API it has met: its counters and its own
/// copies of shared facts.
#[derive(Debug, Default)]
pub(super) struct WorkerSnapshot {
    snapshot: Option<Arc<CompiledSnapshot>>,
    apis: Box<[OnceCell<WorkerApi>]>,
}

#[derive(Debug)]
struct WorkerApi {
    facts: Arc<ApiFacts>,
    context_paths: Box<[Arc<str>]>,
    counters: OnceCell<Arc<ApiCounters>>,
}

/// The API a request is for.
#[derive(Debug)]
pub(super) struct Route<'s> {
    pub(super) served: &'s ServedApi,
    pub(super) snapshot: &'s CompiledSnapshot,
    pub(super) facts: &'s Arc<ApiFacts>,
    pub(super) context_path: &'s str,
    mine: &'s WorkerApi,
}

impl Route<'_> {
    /// The context path, shared by all exchanges of the worker.
    pub(super) fn shared_context_path(&self) -> Arc<str> {
        let mut paths = self.mine.context_paths.iter();
        let known = paths.find(|path| ***path == *self.context_path);
        known.map_or_else(|| Arc::from(self.context_path), Arc::clone)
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

    /// Finds the API for a request's host and path on the server that took its connection.
    ///
    /// A path that belongs to another API in one of its readings has none: the endpoint of the one may serve the other's
    /// paths, past the other's plan.
    pub(super) fn route(&self, request: &RequestParts, server_id: &str) -> Option<Route<'_>> {
        let snapshot = self.snapshot.as_deref()?;
        let router = snapshot.routers().of(server_id);
        let host = if router.has_hosts() {
            request.headers.find_text(&HOST)
        } else {
            None
        };
        let path = request.uri.path();
        let found = router.find(host, path)?;
        for read in other_readings(path) {
            let other = router.find(host, &read);
            other.filter(|other| other.target == found.target)?;
        }
        let index = found.target as usize;
        let served = snapshot.apis().get(index)?;
        let mine = self.apis.get(index)?.get_or_init(|| WorkerApi::new(served));
        Some(Route {
            served,
            snapshot,
            facts: &mine.facts,
            context_path: found.context_path,
            mine,
        })
    }

    /// The counters of the route's API.
    pub(super) fn counters<'s>(
        &self,
        route: &Route<'s>,
        metrics: &WorkerMetrics,
    ) -> &'s Arc<ApiCounters> {
        route.mine.counters.get_or_init(|| {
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
            facts: Arc::new(ApiFacts::clone(&served.facts)),
            context_paths: paths.collect(),
            counters: OnceCell::new(),
        }
    }
}
