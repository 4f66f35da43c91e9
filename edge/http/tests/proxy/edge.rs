//! An edge of two workers in this process.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use prometheus_client::{encoding::text::encode, registry::Registry};
use serde_json::Value;
use tidegate_edge_core::{
    access_log::{AccessLog, AccessLogTarget, AccessLogWriter},
    node::{NodeInfo, ServerIds},
    watch::{DiscoveryMetrics, EndpointWatcher, HealthMetrics},
};
use tidegate_edge_http::{
    HttpWorker, HttpWorkerParts, LiveConfig, WorkerSettings,
    compile::{Compilation, compile},
    metrics::{Metrics, TrafficMetrics},
};
use tidegate_edge_testkit::definition::{object, secrets, snapshot};
use tidegate_edge_transport::{
    bind::{ListenAddresses, Workers, start_workers},
    server::{Handler, Limits},
};
use tidegate_model::{ConfigSnapshot, TagSelector};
use tidegate_policy::{Compute, Job, Overloaded};
use tidegate_testkit::HANG_TIMEOUT;
use tokio_util::sync::CancellationToken;

const WORKERS: usize = 2;

pub struct Edge {
    pub address: SocketAddr,
    /// Where clients with TLS connect, if there is a certificate.
    pub encrypted: Option<SocketAddr>,
    pub live: Arc<LiveConfig>,
    pub metrics: Metrics,
    workers: Option<Workers>,
    _watch: EndpointWatcher,
}

impl Edge {
    /// Serves definitions without subscriptions.
    pub fn serving(definitions: Vec<Value>) -> Self {
        Self::start(&snapshot(
            1,
            definitions.into_iter().map(object).collect(),
            Vec::new(),
        ))
    }

    /// Serves one definition, and takes the test for a trusted proxy.
    pub fn behind_proxy(definition: Value) -> Self {
        let mut settings = WorkerSettings::default();
        settings.forwarding.trusted = "127.0.0.1".parse().unwrap();
        let configuration = snapshot(1, vec![object(definition)], Vec::new());
        Self::with(&configuration, settings, None)
    }

    /// Serves one definition that reads these values of [`secrets`].
    pub fn with_secrets(definition: Value, values: &[(&str, &str)]) -> Self {
        let api = object(definition);
        let mut configuration = snapshot(1, vec![Arc::clone(&api)], Vec::new());
        configuration.shared.secrets = [(api.id.to_string(), secrets(values))].into();
        Self::start(&configuration)
    }

    pub fn start(configuration: &ConfigSnapshot) -> Self {
        Self::with(configuration, WorkerSettings::default(), None)
    }

    pub fn with(
        configuration: &ConfigSnapshot,
        settings: WorkerSettings,
        access_log: Option<AccessLog>,
    ) -> Self {
        let limits = Limits::default();
        Self::bound(
            ListenAddresses::default(),
            &limits,
            configuration,
            settings,
            access_log,
        )
    }

    /// Like `with`, with custom listeners and limits.
    pub fn bound(
        binds: ListenAddresses,
        limits: &Limits,
        configuration: &ConfigSnapshot,
        settings: WorkerSettings,
        access_log: Option<AccessLog>,
    ) -> Self {
        Self::with_handler(
            binds,
            limits,
            configuration,
            settings,
            access_log,
            |handler| handler,
        )
    }

    /// Like `bound`, with a handler around that of each worker.
    pub fn with_handler<H: Handler>(
        binds: ListenAddresses,
        limits: &Limits,
        configuration: &ConfigSnapshot,
        settings: WorkerSettings,
        access_log: Option<AccessLog>,
        wrap: fn(HttpWorker) -> H,
    ) -> Self {
        let live = Arc::new(LiveConfig::new());
        let metrics = Metrics::new();
        let binds = ListenAddresses {
            http: Some((Ipv4Addr::LOCALHOST, 0).into()),
            ..binds
        };
        let (worker_live, worker_metrics) = (Arc::clone(&live), metrics.clone());
        let analytics = settings.services.analytics.clone();
        let make = move |_worker| {
            wrap(HttpWorker::new(HttpWorkerParts {
                live: Arc::clone(&worker_live),
                metrics: worker_metrics.worker(),
                access_log: access_log.clone(),
                node: &node(),
                settings: settings.clone(),
                workers: WORKERS,
            }))
        };
        let drain = CancellationToken::new();
        let workers = start_workers(WORKERS, &binds, make, limits, drain).unwrap();
        let edge = Self {
            address: workers.addresses().http.unwrap(),
            encrypted: workers.addresses().https,
            metrics,
            workers: Some(workers),
            _watch: EndpointWatcher::start_with(
                vec![Arc::clone(&live) as Arc<_>],
                analytics.as_ref(),
                Default::default(),
            )
            .unwrap(),
            live,
        };
        let rejected = edge.swap(configuration).rejected;
        assert_eq!(rejected, []);
        edge
    }

    /// Returns the output of a metrics scrape.
    pub fn scrape(&self) -> String {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self.metrics.clone()));
        let health = HealthMetrics::new(vec![Arc::clone(&self.live) as Arc<_>]);
        registry.register_collector(Box::new(health));
        let discovery = DiscoveryMetrics::new(vec![Arc::clone(&self.live) as Arc<_>]);
        registry.register_collector(Box::new(discovery));
        let traffic = TrafficMetrics::new(Arc::clone(&self.live));
        registry.register_collector(Box::new(traffic));
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();
        text
    }

    /// Waits until a scrape has `line`.
    pub fn wait_for(&self, line: &str) {
        let deadline = Instant::now() + HANG_TIMEOUT;
        while !self.scrape().lines().any(|found| found == line) {
            assert!(Instant::now() < deadline, "{line} in\n{}", self.scrape());
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Activates another configuration.
    pub fn swap(&self, configuration: &ConfigSnapshot) -> Swapped {
        let previous = self.live.load();
        let Compilation { snapshot, rejected } =
            compile(configuration, previous.as_deref(), &node());
        self.live.store(Arc::new(snapshot));
        Swapped { rejected }
    }
}

/// A compute pool that accepts a fixed number of jobs.
#[derive(Debug, Default)]
pub struct BusyThreads(Mutex<usize>);

impl BusyThreads {
    pub fn with_capacity(jobs: usize) -> Self {
        Self(Mutex::new(jobs))
    }
}

impl Compute for BusyThreads {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        let mut left = self.0.lock().unwrap();
        *left = left.checked_sub(1).ok_or(Overloaded)?;
        job();
        Ok(())
    }
}

/// An access log in a directory of its own.
pub struct LogFile {
    directory: tempfile::TempDir,
    writer: AccessLogWriter,
}

impl LogFile {
    pub fn start() -> (AccessLog, Self) {
        let directory = tempfile::tempdir().unwrap();
        let target = AccessLogTarget::File(directory.path().join("access.log"));
        let (log, writer) = AccessLog::start(target).unwrap();
        (log, Self { directory, writer })
    }

    /// Stops the edge and reads what it wrote.
    pub fn text(self, edge: Edge) -> String {
        drop(edge);
        self.writer.join();
        fs::read_to_string(self.directory.path().join("access.log")).unwrap()
    }

    /// The records of [`LogFile::text`].
    pub fn records(self, edge: Edge) -> Vec<Value> {
        let text = self.text(edge);
        let records = text.lines().map(|line| serde_json::from_str(line).unwrap());
        records.collect()
    }
}

pub struct Swapped {
    pub rejected: Vec<tidegate_edge_core::compile::ObjectRejection>,
}

impl Drop for Edge {
    fn drop(&mut self) {
        if let Some(workers) = self.workers.take() {
            workers.drain();
        }
    }
}

pub fn node() -> NodeInfo {
    NodeInfo {
        id: "edge-1".to_owned(),
        tags: TagSelector::parse::<&str>(&[]).unwrap(),
        tenant: None,
        region: None,
        version: "test".to_owned(),
        system_proxy: None,
        token_rule: Default::default(),
        servers: ServerIds::default(),
        keys: Default::default(),
    }
}
