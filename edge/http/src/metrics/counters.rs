//! The counters that workers write.

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use http::StatusCode;
use parking_lot::Mutex;
use tidegate_edge_core::{
    data_plane::TrafficTotals,
    metrics::{APIS_COUNTED_MAX, OTHER_APIS},
    outcome::Outcome,
};
use tidegate_edge_messages::MessageMetrics;
use tidegate_edge_transport::{
    server::Rejection,
    tally::LocalCounter,
    upstream::{PoolMetrics, UpstreamError},
};
use tidegate_model::ApiId;
use tokio::runtime::RuntimeMetrics;

use super::llm::ModelCounters;

/// The `api` label of requests that match no API.
pub const NO_API: &str = "_none";

/// Upper bounds of the duration buckets in microseconds: 0.5 ms to 30 s, the request timeout.
pub(super) const DURATION_BOUNDS_US: [u64; 14] = [
    500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 10_000_000, 30_000_000,
];

/// Names of the status classes; the last is for statuses outside 100–599.
pub(super) const STATUS_CLASSES: [&str; 6] = ["1xx", "2xx", "3xx", "4xx", "5xx", "other"];

/// All metrics of the edge. Register it as a collector; each worker records into its own part.
#[derive(Debug, Clone, Default)]
pub struct Metrics {
    pub(super) workers: Arc<Mutex<Vec<Arc<WorkerMetrics>>>>,
    pub(crate) messages: MessageMetrics,
}

impl Metrics {
    /// Creates an empty set.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the part of one worker. Only one thread may count into it.
    #[must_use]
    pub fn worker(&self) -> Arc<WorkerMetrics> {
        let mut workers = self.workers.lock();
        let worker = Arc::new(WorkerMetrics {
            number: workers.len(),
            messages: self.messages.clone(),
            ..WorkerMetrics::default()
        });
        workers.push(Arc::clone(&worker));
        worker
    }

    /// Returns the sums over all workers, by the label `api`.
    pub(crate) fn traffic_totals(&self) -> HashMap<String, TrafficTotals> {
        let mut all = HashMap::<String, TrafficTotals>::new();
        let workers = self.workers.lock().clone();
        for worker in workers {
            for (id, counters) in &*worker.apis.lock() {
                let counts = counters.outcomes.each_ref().map(LocalCounter::get);
                let totals = all.entry(id.to_string()).or_default();
                totals.total += counts.iter().sum::<u64>() - counts[Outcome::Rejected as usize];
                totals.failed += counts[Outcome::Failed as usize];
            }
        }
        all
    }

    /// Returns the number of requests completed by all workers.
    #[must_use]
    pub fn requests_total(&self) -> u64 {
        // Every completed request has one duration, so the buckets count them.
        let workers = self.workers.lock();
        workers
            .iter()
            .flat_map(|worker| &worker.durations.buckets)
            .map(LocalCounter::get)
            .sum()
    }
}

/// The counters of one worker.
#[derive(Debug, Default)]
pub struct WorkerMetrics {
    number: usize,
    /// Locked on an API's first request after a configuration change, and by scrapes.
    pub(super) apis: Mutex<HashMap<Box<str>, Arc<ApiCounters>>>,
    pub(super) durations: Durations,
    pub(super) opened: LocalCounter,
    pub(super) closed: LocalCounter,
    pub(super) rejected: Mutex<HashMap<&'static str, u64>>,
    pub(super) pools: Arc<PoolMetrics>,
    pub(super) upstream_errors: [LocalCounter; UPSTREAM_ERRORS.len()],
    pub(super) access_log_dropped: LocalCounter,
    pub(super) runtime: OnceLock<RuntimeMetrics>,
    /// Shared by all workers.
    pub(crate) messages: MessageMetrics,
}

/// Counters of one API.
#[derive(Debug, Default)]
pub struct ApiCounters {
    /// Requests by status class.
    pub(super) requests: [LocalCounter; STATUS_CLASSES.len()],
    /// Finished requests, by [`Outcome`].
    pub(super) outcomes: [LocalCounter; Outcome::ALL.len()],
    pub(super) failed_conditions: LocalCounter,
    pub(crate) llm: ModelCounters,
}

#[derive(Debug, Default)]
pub(super) struct Durations {
    pub(super) buckets: [LocalCounter; DURATION_BOUNDS_US.len() + 1],
    pub(super) sum_us: LocalCounter,
}

impl ApiCounters {
    fn count(&self, status: StatusCode) {
        let class = usize::from(status.as_u16() / 100).wrapping_sub(1);
        self.requests[class.min(STATUS_CLASSES.len() - 1)].add(1);
    }

    #[inline]
    pub(crate) fn count_outcome(&self, outcome: Outcome) {
        self.outcomes[outcome as usize].add(1);
    }

    /// Counts conditions that failed to evaluate.
    pub(crate) fn conditions_failed(&self, count: u64) {
        self.failed_conditions.add(count);
    }
}

impl WorkerMetrics {
    /// Counts the tasks of the runtime it is called on, which is the worker's.
    pub(crate) fn watch_runtime(&self) {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            self.runtime.get_or_init(|| runtime.metrics());
        }
    }

    /// Returns the worker's index.
    #[must_use]
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns the counters of an API. Cache the result: the lookup takes a lock.
    ///
    /// `is_live` reports which APIs still exist; the counters of the others are evicted when the
    /// table is full.
    #[must_use]
    pub fn api(&self, id: &ApiId, is_live: impl Fn(&str) -> bool) -> Arc<ApiCounters> {
        self.counters(id.as_str(), is_live)
    }

    /// Returns the counters of requests that match no API.
    #[must_use]
    pub fn no_api(&self) -> Arc<ApiCounters> {
        let mut apis = self.apis.lock();
        Arc::clone(apis.entry(NO_API.into()).or_default())
    }

    /// Counts one completed request, or one whose client disconnected first (status 499).
    pub fn record_response(&self, api: &ApiCounters, status: StatusCode, duration: Duration) {
        api.count(status);
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = DURATION_BOUNDS_US.partition_point(|&bound| bound < micros);
        self.durations.buckets[bucket].add(1);
        self.durations.sum_us.add(micros);
    }

    /// Counts a failed attempt to reach an upstream.
    pub fn upstream_failed(&self, error: &UpstreamError) {
        self.upstream_errors[upstream_error_index(error)].add(1);
    }

    /// Counts a message or connection that was rejected before routing.
    pub fn rejected(&self, reason: Rejection) {
        *self.rejected.lock().entry(reason.as_str()).or_default() += 1;
    }

    /// Counts a connection that opened or closed.
    pub fn connection_changed(&self, opened: bool) {
        if opened { &self.opened } else { &self.closed }.add(1);
    }

    /// Returns the counters for this worker's connection pools.
    pub(crate) fn pools(&self) -> Arc<PoolMetrics> {
        Arc::clone(&self.pools)
    }

    /// Counts a record that the access log dropped.
    pub fn access_log_dropped(&self) {
        self.access_log_dropped.add(1);
    }

    fn counters(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<ApiCounters> {
        let mut apis = self.apis.lock();
        if let Some(existing) = apis.get(id) {
            return Arc::clone(existing);
        }
        if apis.len() >= APIS_COUNTED_MAX {
            apis.retain(|id, _| is_live(id) || matches!(&**id, OTHER_APIS | NO_API));
        }
        let id = if apis.len() >= APIS_COUNTED_MAX {
            OTHER_APIS
        } else {
            id
        };
        Arc::clone(apis.entry(id.into()).or_default())
    }
}

/// Names of the failures of upstream attempts, in the order of [`upstream_error_index`].
pub(super) const UPSTREAM_ERRORS: [&str; 10] = [
    "resolve",
    "connect",
    "tls",
    "timeout",
    "pool_exhausted",
    "io",
    "closed",
    "protocol",
    "request",
    "request_body",
];

/// Returns the name of a failure in metrics and spans.
pub(crate) fn upstream_error_kind(error: &UpstreamError) -> &'static str {
    UPSTREAM_ERRORS[upstream_error_index(error)]
}

fn upstream_error_index(error: &UpstreamError) -> usize {
    match error {
        UpstreamError::Resolve(_) | UpstreamError::Forbidden(_) => 0,
        UpstreamError::Connect(_) | UpstreamError::Proxy(_) => 1,
        UpstreamError::Tls(_) => 2,
        UpstreamError::Timeout(..) => 3,
        UpstreamError::Shed(_) => 4,
        UpstreamError::Io(_) => 5,
        UpstreamError::Closed => 6,
        UpstreamError::Protocol(_) | UpstreamError::Http2(_) => 7,
        UpstreamError::Request(_) => 8,
        UpstreamError::RequestBody(_) => 9,
    }
}
