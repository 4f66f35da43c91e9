//! Numbers about Kafka traffic. Labels come from the configuration or from closed sets; those of applications and of topics are
//! bounded where they are counted.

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
use tidegate_edge_core::metrics::{ApiCells, PerApi};
use tidegate_kafka_codec::ApiKey;
use tidegate_telemetry::names;

use crate::{
    applications::{Applications, Counted},
    session::Ending,
    sessions::KafkaSession,
    usage::{Usage, Used},
};

/// Why a connection came to nothing before its API was known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refused {
    /// As many connections as the edge takes are open.
    TooMany,
    /// The client's handshake failed or took too long.
    Handshake,
    /// No API has the name the client asked for, or it asked for none.
    UnknownName,
    /// The client does not speak TLS on a port that needs it.
    Clear,
    /// A load balancer sent no header of the PROXY protocol where it has to.
    NoProxyHeader,
}

const REASONS: [&str; 5] = [
    "too_many_connections",
    "tls_handshake",
    "unknown_name",
    "no_tls",
    "no_proxy_header",
];

/// Kinds of requests that are counted apart: more than there are. Further ones share the last place.
const KINDS: usize = 96;

/// Counters of the Kafka side of an edge. Clones count into the same cells.
#[derive(Debug, Clone, Default)]
pub struct KafkaMetrics(Arc<Cells>);

#[derive(Debug, Default)]
struct Cells {
    refused: [AtomicU64; REASONS.len()],
    dropped: AtomicU64,
    apis: PerApi<KafkaCells>,
    applications: Applications,
}

/// The counters of one API.
#[derive(Debug)]
pub(crate) struct KafkaCells {
    opened: AtomicU64,
    closed: AtomicU64,
    endings: [AtomicU64; Ending::ALL.len()],
    kinds: Box<[KindCells; KINDS]>,
    to_cluster: AtomicU64,
    to_clients: AtomicU64,
    throttled_ms: AtomicU64,
    learnt_us: AtomicU64,
    pub(crate) usage: Usage,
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
            endings: std::array::from_fn(|_| AtomicU64::default()),
            kinds: Box::new(std::array::from_fn(|_| KindCells::default())),
            to_cluster: AtomicU64::default(),
            to_clients: AtomicU64::default(),
            throttled_ms: AtomicU64::default(),
            learnt_us: AtomicU64::default(),
            usage: Usage::default(),
        }
    }
}

impl ApiCells for KafkaCells {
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

    pub(crate) fn ended(&self, ending: Ending) {
        self.endings[ending as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn asked(&self, key: ApiKey, bytes: usize) {
        self.kind(key).requests.fetch_add(1, Ordering::Relaxed);
        self.to_cluster.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn denied(&self, key: ApiKey) {
        self.kind(key).denied.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn answered(&self, key: ApiKey, took: Duration, bytes: usize) {
        self.kind(key)
            .cluster_us
            .fetch_add(micros(took), Ordering::Relaxed);
        self.to_clients.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn throttled(&self, milliseconds: u32) {
        self.throttled_ms
            .fetch_add(milliseconds.into(), Ordering::Relaxed);
    }

    /// Counts the time in which the edge found out what a decision needs.
    pub(crate) fn learnt(&self, took: Duration) {
        self.learnt_us.fetch_add(micros(took), Ordering::Relaxed);
    }

    fn kind(&self, key: ApiKey) -> &KindCells {
        let place = usize::try_from(key.0).unwrap_or(KINDS);
        &self.kinds[place.min(KINDS - 1)]
    }
}

impl KafkaMetrics {
    /// Makes a set with everything at 0.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Connections of all APIs that are open now.
    #[must_use]
    pub fn open(&self) -> u64 {
        self.0.apis.open()
    }

    /// The counters of an API; see [`PerApi::of`].
    pub(crate) fn api(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<KafkaCells> {
        self.0.apis.of(id, is_live)
    }

    /// Counts a session for its application and API key until the result is dropped.
    pub(crate) fn admitted(&self, session: &Arc<KafkaSession>) -> Counted<'_> {
        self.0.applications.count(session)
    }

    pub(crate) fn refused(&self, reason: Refused) {
        self.0.refused[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a record the access log had no room for.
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

/// As [`counters`], of milliseconds or microseconds that are shown as seconds.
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
    let help = "Connections of Kafka clients that found their API and ended, by API and ending";
    let ended = apis.iter().flat_map(|(id, cells)| {
        let endings = Ending::ALL.iter().zip(&cells.endings);
        endings.map(move |(ending, count)| {
            let labels = vec![("api", id.as_str()), ("ending", ending.as_str())];
            (labels, load(count))
        })
    });
    counters(encoder, names::EDGE_KAFKA_ENDED, help, ended)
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
    let help = "Requests of Kafka clients that the edge answered itself because nothing of them may reach the cluster, by \
                API and kind";
    let denied = by_kind(|kind| &kind.denied);
    counters(encoder, names::EDGE_KAFKA_DENIED, help, denied)?;
    let help = "Seconds that Kafka clusters took to answer, long polls included, by API and kind of request";
    let waited = by_kind(|kind| &kind.cluster_us);
    seconds(
        encoder,
        names::EDGE_KAFKA_CLUSTER_SECONDS,
        help,
        1e6,
        waited,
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
    let help = "Seconds for which Kafka clients were told to be quiet by limits, by API";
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
    let help =
        "Seconds that Kafka clients waited until the edge knew what it needed to decide, by API";
    let learnt = apis.iter();
    let learnt = learnt.map(|(id, cells)| (vec![("api", id.as_str())], load(&cells.learnt_us)));
    seconds(
        encoder,
        names::EDGE_KAFKA_DECISION_SECONDS,
        help,
        1e6,
        learnt,
    )
}

fn encode_applications(
    encoder: &mut DescriptorEncoder<'_>,
    applications: &Applications,
) -> Result<(), Error> {
    let all = applications.all();
    let mut family = encoder.encode_descriptor(
        names::EDGE_KAFKA_APPLICATION_CONNECTIONS,
        "Connections of Kafka clients that were let in and are open now, by API, application and API key",
        None,
        MetricType::Gauge,
    )?;
    for (series, passed) in &all {
        let open = i64::try_from(passed.connections).unwrap_or(i64::MAX);
        let labels = series.labels();
        ConstGauge::new(open).encode(family.encode_family(&labels)?)?;
    }
    let help = "Bytes passed with Kafka clients that were let in, by API, application, API key and receiver";
    let bytes = all.iter().flat_map(|(series, passed)| {
        let receivers = [("cluster", passed.sent), ("client", passed.received)];
        receivers.map(|(to, count)| {
            let mut labels = series.labels();
            labels.push(("to", to));
            (labels, count)
        })
    });
    counters(encoder, names::EDGE_KAFKA_APPLICATION_BYTES, help, bytes)
}

/// Only where an edge counts this.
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
    let samples = |count: fn(&Used) -> u64| {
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
        encode_bytes(&mut encoder, &apis)?;
        encode_applications(&mut encoder, &self.0.applications)?;
        encode_usage(&mut encoder, &apis)?;
        let help = "Connections of Kafka clients that came to nothing, by reason";
        let refused = REASONS.iter().zip(&self.0.refused);
        let refused = refused.map(|(reason, count)| (vec![("reason", *reason)], load(count)));
        counters(&mut encoder, names::EDGE_KAFKA_REFUSED, help, refused)?;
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
