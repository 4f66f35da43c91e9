//! Metrics of Kafka traffic. Labels come from the configuration or from closed sets; application
//! and topic labels are bounded where they are counted.

use std::{
    collections::BTreeMap,
    fmt::Error,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet},
    metrics::{MetricType, gauge::ConstGauge},
};
use tidegate_edge_core::{
    data_plane::TrafficTotals,
    metrics::{PerApi, PerApiCounters},
    outcome::Outcome,
};
use tidegate_kafka_codec::ApiKey;
use tidegate_kafka_rewrite::RecordOutcome;
use tidegate_telemetry::names;

use crate::{
    applications::{Applications, SessionGuard},
    close_reason::CloseReason,
    incident_log::IncidentLog,
    request_outcome::DataRequest,
    routes::KafkaRoutes,
    sessions::KafkaSession,
    usage::{TopicUsage, Usage},
};

/// Why a connection was rejected before it was routed to an API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RejectReason {
    /// The edge's connection limit is reached.
    TooMany,
    /// The client's handshake failed or took too long.
    Handshake,
    /// The SNI is missing or matches no API.
    UnknownName,
    /// The client does not use TLS on the TLS port.
    NoTls,
    /// A load balancer did not send the required PROXY protocol header.
    NoProxyHeader,
}

const REASONS: [&str; 5] = [
    "too_many_connections",
    "tls_handshake",
    "unknown_name",
    "no_tls",
    "no_proxy_header",
];

/// Number of request types counted separately; more than Kafka defines. Higher API keys share the
/// last entry.
const KINDS: usize = 96;

/// Metrics of an edge's Kafka server. Clones share the same counters.
#[derive(Debug, Clone, Default)]
pub struct KafkaMetrics(Arc<Cells>);

#[derive(Debug, Default)]
struct Cells {
    rejected: [AtomicU64; REASONS.len()],
    dropped: AtomicU64,
    apis: PerApi<KafkaCells>,
    applications: Applications,
}

/// The counters of one API.
#[derive(Debug)]
pub(crate) struct KafkaCells {
    opened: AtomicU64,
    closed: AtomicU64,
    close_reasons: [AtomicU64; CloseReason::ALL.len()],
    kinds: Box<[KindCells; KINDS]>,
    to_cluster: AtomicU64,
    to_clients: AtomicU64,
    throttled_ms: AtomicU64,
    lookup_us: AtomicU64,
    partial_batches: AtomicU64,
    pub(crate) usage: Usage,
    outcomes: [[AtomicU64; Outcome::ALL.len()]; DataRequest::ALL.len()],
    /// Those of `publish` steps, and those of `subscribe` steps.
    records: [[AtomicU64; RecordOutcome::ALL.len()]; 2],
    pub(crate) incidents: IncidentLog,
}

/// The counters of one kind of request.
#[derive(Debug, Default)]
struct KindCells {
    requests: AtomicU64,
    denied: AtomicU64,
    cluster_us: AtomicU64,
}

impl Default for KafkaCells {
    fn default() -> Self {
        Self {
            opened: AtomicU64::default(),
            closed: AtomicU64::default(),
            close_reasons: std::array::from_fn(|_| AtomicU64::default()),
            kinds: Box::new(std::array::from_fn(|_| KindCells::default())),
            to_cluster: AtomicU64::default(),
            to_clients: AtomicU64::default(),
            throttled_ms: AtomicU64::default(),
            lookup_us: AtomicU64::default(),
            partial_batches: AtomicU64::default(),
            usage: Usage::default(),
            outcomes: Default::default(),
            records: Default::default(),
            incidents: IncidentLog::default(),
        }
    }
}

impl PerApiCounters for KafkaCells {
    fn open(&self) -> u64 {
        let closed = self.closed.load(Ordering::Acquire);
        self.opened.load(Ordering::Acquire).saturating_sub(closed)
    }
}

impl KafkaCells {
    /// Counts a connection until the result is dropped.
    pub(crate) fn opened(self: &Arc<Self>) -> OpenConnection {
        self.opened.fetch_add(1, Ordering::AcqRel);
        OpenConnection(Arc::clone(self))
    }

    pub(crate) fn record_close(&self, reason: CloseReason) {
        self.close_reasons[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn record_request(&self, key: ApiKey, bytes: usize) {
        self.kind(key).requests.fetch_add(1, Ordering::Relaxed);
        self.to_cluster.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn record_denial(&self, key: ApiKey) {
        self.kind(key).denied.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn record_response(&self, key: ApiKey, elapsed: Duration, bytes: usize) {
        self.kind(key)
            .cluster_us
            .fetch_add(micros(elapsed), Ordering::Relaxed);
        self.to_clients.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn record_outcome(&self, request: DataRequest, outcome: Outcome) {
        self.outcomes[request as usize][outcome as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn add_records(
        &self,
        request: DataRequest,
        counts: [u64; RecordOutcome::ALL.len()],
    ) {
        let cells = &self.records[usize::from(request != DataRequest::Produce)];
        for (cell, count) in cells.iter().zip(counts).filter(|(_, count)| *count > 0) {
            cell.fetch_add(count, Ordering::Relaxed);
        }
    }

    pub(crate) fn record_partial_batch(&self) {
        self.partial_batches.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn throttled(&self, milliseconds: u32) {
        self.throttled_ms
            .fetch_add(milliseconds.into(), Ordering::Relaxed);
    }

    /// Records time spent on lookups that a policy decision needs.
    pub(crate) fn record_lookup(&self, elapsed: Duration) {
        self.lookup_us.fetch_add(micros(elapsed), Ordering::Relaxed);
    }

    /// Counts closed connections, and produce and fetch requests.
    fn count_of(&self, outcome: Outcome) -> u64 {
        let reasons = CloseReason::ALL
            .into_iter()
            .filter(|reason| reason.outcome() == outcome);
        let connections = reasons.map(|reason| &self.close_reasons[reason as usize]);
        let requests = self.outcomes.iter().map(|counts| &counts[outcome as usize]);
        connections
            .chain(requests)
            .map(|count| count.load(Ordering::Relaxed))
            .sum()
    }

    fn kind(&self, key: ApiKey) -> &KindCells {
        let index = usize::try_from(key.0).unwrap_or(KINDS);
        &self.kinds[index.min(KINDS - 1)]
    }
}

impl KafkaMetrics {
    /// Creates zeroed metrics.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Connections of all APIs that are open now.
    #[must_use]
    pub fn open(&self) -> u64 {
        self.0.apis.open()
    }

    /// Returns the totals of the APIs in `routes`.
    pub(crate) fn traffic_totals(&self, routes: &KafkaRoutes) -> Vec<(String, TrafficTotals)> {
        let served = self.0.apis.all().into_iter().filter_map(|(id, cells)| {
            let counts = Outcome::ALL.map(|outcome| cells.count_of(outcome));
            let totals = TrafficTotals {
                total: counts.iter().sum::<u64>() - counts[Outcome::Rejected as usize],
                failed: counts[Outcome::Failed as usize],
                has_analytics: routes.api(&id)?.is_logged,
            };
            Some((id, totals))
        });
        served.collect()
    }

    /// Returns the counters of the APIs that have had a connection.
    pub(crate) fn apis(&self) -> Apis {
        self.0.apis.all()
    }

    /// The counters of an API; see [`PerApi::of`].
    pub(crate) fn api(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<KafkaCells> {
        self.0.apis.of(id, is_live)
    }

    /// Counts a session for its application and API key until the result is dropped.
    pub(crate) fn admitted(&self, session: &Arc<KafkaSession>) -> SessionGuard<'_> {
        self.0.applications.count(session)
    }

    pub(crate) fn rejected(&self, reason: RejectReason) {
        self.0.rejected[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Counts an access-log record dropped because the queue was full.
    pub(crate) fn record_dropped(&self) {
        self.0.dropped.fetch_add(1, Ordering::Relaxed);
    }
}

/// One open connection.
#[derive(Debug)]
pub(crate) struct OpenConnection(Arc<KafkaCells>);

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.closed.fetch_add(1, Ordering::AcqRel);
    }
}

/// A counter by labels.
type Sample<'a> = (Vec<(&'static str, &'a str)>, u64);

/// Writes a family of counters, without those at 0.
fn counters<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    samples: impl Iterator<Item = Sample<'a>>,
) -> Result<(), Error> {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, count) in samples.filter(|(_, count)| *count > 0) {
        let mut family = family.encode_family(&labels)?;
        family.encode_counter::<NoLabelSet, _, u64>(&count, None)?;
    }
    Ok(())
}

/// Like [`counters`], for milliseconds or microseconds exported as seconds.
#[expect(clippy::cast_precision_loss, reason = "a float is what the format has")]
fn seconds<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    per_second: f64,
    samples: impl Iterator<Item = Sample<'a>>,
) -> Result<(), Error> {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, count) in samples.filter(|(_, count)| *count > 0) {
        let mut family = family.encode_family(&labels)?;
        family.encode_counter::<NoLabelSet, _, u64>(&(count as f64 / per_second), None)?;
    }
    Ok(())
}

/// Counters of all APIs that are scraped.
type Apis = BTreeMap<String, Arc<KafkaCells>>;

fn load(cell: &AtomicU64) -> u64 {
    cell.load(Ordering::Relaxed)
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

fn encode_connections(encoder: &mut DescriptorEncoder<'_>, apis: &Apis) -> Result<(), Error> {
    let mut family = encoder.encode_descriptor(
        names::EDGE_KAFKA_CONNECTIONS,
        "Connections of Kafka clients open now, by API",
        None,
        MetricType::Gauge,
    )?;
    for (id, cells) in apis {
        let open = i64::try_from(cells.open()).unwrap_or(i64::MAX);
        let labels = [("api", id.as_str())];
        ConstGauge::new(open).encode(family.encode_family(&labels)?)?;
    }
    let help =
        "Closed connections of Kafka clients that were routed to an API, by API and close reason";
    let closed = apis.iter().flat_map(|(id, cells)| {
        let close_reasons = CloseReason::ALL.iter().zip(&cells.close_reasons);
        close_reasons.map(move |(reason, count)| {
            let labels = vec![("api", id.as_str()), ("reason", reason.as_str())];
            (labels, load(count))
        })
    });
    counters(encoder, names::EDGE_KAFKA_CLOSED, help, closed)
}

fn encode_requests(encoder: &mut DescriptorEncoder<'_>, apis: &Apis) -> Result<(), Error> {
    let by_kind = |count: fn(&KindCells) -> &AtomicU64| {
        apis.iter().flat_map(move |(id, cells)| {
            let kinds = (0..).zip(cells.kinds.iter());
            kinds.map(move |(key, kind)| {
                let name = ApiKey(key).name().unwrap_or("other");
                let labels = vec![("api", id.as_str()), ("request", name)];
                (labels, load(count(kind)))
            })
        })
    };
    let help = "Requests of Kafka clients, by API and kind";
    let requests = by_kind(|kind| &kind.requests);
    counters(encoder, names::EDGE_KAFKA_REQUESTS, help, requests)?;
    let help = "Requests of Kafka clients that were denied entirely and never reached the cluster, by \
     API and kind";
    let denied = by_kind(|kind| &kind.denied);
    counters(encoder, names::EDGE_KAFKA_DENIED, help, denied)?;
    let help = "Seconds that Kafka clusters took to respond, long polls included, by API and kind of request";
    let waited = by_kind(|kind| &kind.cluster_us);
    seconds(
        encoder,
        names::EDGE_KAFKA_CLUSTER_SECONDS,
        help,
        1e6,
        waited,
    )
}

fn encode_outcomes(encoder: &mut DescriptorEncoder<'_>, apis: &Apis) -> Result<(), Error> {
    let (mut requests, mut records) = (Vec::new(), Vec::new());
    for (id, cells) in apis {
        let sample = |kind, outcome, cell| {
            (
                vec![("api", id.as_str()), kind, ("outcome", outcome)],
                load(cell),
            )
        };
        for (request, counts) in DataRequest::ALL.iter().zip(&cells.outcomes) {
            for (outcome, cell) in Outcome::ALL.iter().zip(counts) {
                requests.push(sample(("request", request.name()), outcome.as_str(), cell));
            }
        }
        for (request, counts) in DataRequest::ALL.iter().zip(&cells.records) {
            for (outcome, cell) in RecordOutcome::ALL.iter().zip(counts) {
                records.push(sample(("phase", request.phase()), outcome.as_str(), cell));
            }
        }
    }
    let help = "Produce and fetch requests that have ended, by API, kind and outcome";
    counters(
        encoder,
        names::EDGE_KAFKA_REQUEST_OUTCOMES,
        help,
        requests.into_iter(),
    )?;
    let help = "Split Kafka batches that failed after a part was stored, by API";
    let partial = apis
        .iter()
        .map(|(id, cells)| (vec![("api", id.as_str())], load(&cells.partial_batches)));
    counters(encoder, names::EDGE_KAFKA_PARTIAL_BATCHES, help, partial)?;
    let help = "Kafka records that steps have seen, by API, phase and outcome";
    counters(
        encoder,
        names::EDGE_KAFKA_RECORDS,
        help,
        records.into_iter(),
    )
}

fn encode_bytes(encoder: &mut DescriptorEncoder<'_>, apis: &Apis) -> Result<(), Error> {
    let help = "Bytes passed between Kafka clients and clusters, by API and receiver";
    let bytes = apis.iter().flat_map(|(id, cells)| {
        let receivers = [
            ("cluster", &cells.to_cluster),
            ("client", &cells.to_clients),
        ];
        receivers.map(|(to, count)| (vec![("api", id.as_str()), ("to", to)], load(count)))
    });
    counters(encoder, names::EDGE_KAFKA_BYTES, help, bytes)?;
    let help = "Seconds for which Kafka clients were throttled by limits, by API";
    let throttled = apis.iter();
    let throttled =
        throttled.map(|(id, cells)| (vec![("api", id.as_str())], load(&cells.throttled_ms)));
    seconds(
        encoder,
        names::EDGE_KAFKA_THROTTLED_SECONDS,
        help,
        1e3,
        throttled,
    )?;
    let help = "Seconds that Kafka clients waited for lookups needed by policy decisions, by API";
    let lookups = apis.iter();
    let lookups = lookups.map(|(id, cells)| (vec![("api", id.as_str())], load(&cells.lookup_us)));
    seconds(
        encoder,
        names::EDGE_KAFKA_DECISION_SECONDS,
        help,
        1e6,
        lookups,
    )
}

fn encode_applications(
    encoder: &mut DescriptorEncoder<'_>,
    applications: &Applications,
) -> Result<(), Error> {
    let all = applications.all();
    let mut family = encoder.encode_descriptor(
        names::EDGE_KAFKA_APPLICATION_CONNECTIONS,
        "Open connections of admitted Kafka clients, by API, application and API key",
        None,
        MetricType::Gauge,
    )?;
    for (series, totals) in &all {
        let open = i64::try_from(totals.connections).unwrap_or(i64::MAX);
        let labels = series.labels();
        ConstGauge::new(open).encode(family.encode_family(&labels)?)?;
    }
    let help =
        "Bytes exchanged with admitted Kafka clients, by API, application, API key and receiver";
    let bytes = all.iter().flat_map(|(series, totals)| {
        let receivers = [("cluster", totals.sent), ("client", totals.received)];
        receivers.map(|(to, count)| {
            let mut labels = series.labels();
            labels.push(("to", to));
            (labels, count)
        })
    });
    counters(encoder, names::EDGE_KAFKA_APPLICATION_BYTES, help, bytes)
}

/// Encodes per-topic usage, if any was recorded.
fn encode_usage(encoder: &mut DescriptorEncoder<'_>, apis: &Apis) -> Result<(), Error> {
    let used: Vec<_> = apis
        .iter()
        .flat_map(|(id, cells)| {
            let all = cells.usage.all().into_iter();
            all.map(move |(series, used)| (id.as_str(), series, used))
        })
        .collect();
    if used.is_empty() {
        return Ok(());
    }
    let samples = |count: fn(&TopicUsage) -> u64| {
        used.iter().map(move |(api, series, used)| {
            let labels = vec![
                ("api", *api),
                ("application", &*series.application),
                ("topic", &*series.topic),
                ("to", series.to.as_str()),
            ];
            (labels, count(used))
        })
    };
    let help = "Bytes of records that passed, by API, application, topic and receiver";
    let bytes = samples(|used| used.bytes);
    counters(encoder, names::EDGE_KAFKA_TOPIC_BYTES, help, bytes)?;
    let help = "Records that passed, by API, application, topic and receiver";
    let records = samples(|used| used.records);
    counters(encoder, names::EDGE_KAFKA_TOPIC_RECORDS, help, records)
}

impl Collector for KafkaMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let apis = self.0.apis.all();
        encode_connections(&mut encoder, &apis)?;
        encode_requests(&mut encoder, &apis)?;
        encode_outcomes(&mut encoder, &apis)?;
        encode_bytes(&mut encoder, &apis)?;
        encode_applications(&mut encoder, &self.0.applications)?;
        encode_usage(&mut encoder, &apis)?;
        let help = "Connections of Kafka clients rejected before routing, by reason";
        let rejected = REASONS.iter().zip(&self.0.rejected);
        let rejected = rejected.map(|(reason, count)| (vec![("reason", *reason)], load(count)));
        counters(&mut encoder, names::EDGE_KAFKA_REJECTED, help, rejected)?;
        let dropped = load(&self.0.dropped);
        encoder
            .encode_descriptor(
                names::EDGE_KAFKA_ACCESS_LOG_DROPPED,
                "Access-log records of Kafka connections dropped because the writer was behind",
                None,
                MetricType::Counter,
            )?
            .encode_counter::<NoLabelSet, _, u64>(&dropped, None)
    }
}
