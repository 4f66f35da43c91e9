//! TCP traffic metrics. Labels come from the configuration or from closed sets.

use std::{
    fmt::Error,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet},
    metrics::{MetricType, gauge::ConstGauge},
};
use tidegate_edge_core::{
    data_plane::TrafficTotals,
    error_keys,
    metrics::{PerApi, PerApiCounters},
    outcome::Outcome,
};
use tidegate_policy::budget::{OVERLOADED_KEY, Shed};
use tidegate_telemetry::names;

use crate::{Routes, pipe::ByteCounts};

/// Why a connection was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RejectReason {
    /// The connection limit is reached.
    TooMany,
    /// The client's handshake failed or took too long.
    Handshake,
    /// The client sent no SNI name, or one that no API has.
    UnknownName,
    /// No endpoint could be reached.
    Endpoint,
    /// A load balancer did not send the required PROXY protocol header.
    NoProxyHeader,
}

const REASONS: [&str; 5] = [
    "too_many_connections",
    "tls_handshake",
    "unknown_name",
    "endpoint",
    "no_proxy_header",
];

/// Why a routed connection closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CloseReason {
    /// Both sides closed it.
    Complete,
    /// An idle timeout expired.
    Idle,
    /// The client's connection failed.
    Broken,
    /// The endpoint's connection failed. Its metric label and error key are those of `Broken`.
    EndpointBroken,
    /// No endpoint could be reached.
    Endpoint,
    /// Its API was undeployed.
    Undeployed,
    /// Its API has used up a share.
    Overloaded(Shed),
}

const CLOSE_REASONS: [&str; 6] = [
    "complete",
    "idle",
    "broken",
    "endpoint",
    "undeployed",
    "overloaded",
];

impl CloseReason {
    /// Returns the class of a connection that closes for this reason.
    pub(crate) fn outcome(self) -> Outcome {
        match self {
            Self::Complete | Self::Idle | Self::Undeployed => Outcome::Success,
            Self::Broken => Outcome::Abandoned,
            Self::Endpoint | Self::EndpointBroken | Self::Overloaded(_) => Outcome::Failed,
        }
    }

    /// Returns the index of its label in [`CLOSE_REASONS`].
    fn index(self) -> usize {
        match self {
            Self::Complete => 0,
            Self::Idle => 1,
            Self::Broken | Self::EndpointBroken => 2,
            Self::Endpoint => 3,
            Self::Undeployed => 4,
            Self::Overloaded(_) => 5,
        }
    }

    /// Returns the error key for the access log; `None` for a clean close.
    pub(crate) fn error_key(self) -> Option<&'static str> {
        match self {
            CloseReason::Complete => None,
            CloseReason::Idle => Some(error_keys::TCP_IDLE_TIMEOUT),
            CloseReason::Broken | CloseReason::EndpointBroken => {
                Some(error_keys::TCP_CONNECTION_BROKEN)
            }
            CloseReason::Endpoint => Some(error_keys::ENDPOINT_CONNECTION_ERROR),
            CloseReason::Undeployed => Some(error_keys::TCP_API_UNDEPLOYED),
            CloseReason::Overloaded(_) => Some(OVERLOADED_KEY),
        }
    }
}

/// Counters of the TCP side of an edge. Clones share the same counters.
#[derive(Debug, Clone, Default)]
pub struct TcpMetrics(Arc<Counters>);

#[derive(Debug, Default)]
struct Counters {
    rejected: [AtomicU64; REASONS.len()],
    dropped: AtomicU64,
    apis: PerApi<TcpApiCounters>,
}

/// The counters of one API.
#[derive(Debug, Default)]
pub(crate) struct TcpApiCounters {
    opened: AtomicU64,
    closed: AtomicU64,
    close_reasons: [AtomicU64; CLOSE_REASONS.len()],
    to_endpoints: AtomicU64,
    to_clients: AtomicU64,
}

impl PerApiCounters for TcpApiCounters {
    fn open(&self) -> u64 {
        let closed = self.closed.load(Ordering::Acquire);
        self.opened.load(Ordering::Acquire).saturating_sub(closed)
    }
}

impl TcpApiCounters {
    /// Counts a connection until the result is dropped.
    pub(crate) fn opened(self: &Arc<Self>) -> OpenConnection {
        self.opened.fetch_add(1, Ordering::AcqRel);
        OpenConnection(Arc::clone(self))
    }

    pub(crate) fn record_close(&self, bytes: ByteCounts, close_reason: CloseReason) {
        self.close_reasons[close_reason.index()].fetch_add(1, Ordering::Relaxed);
        self.to_endpoints
            .fetch_add(bytes.to_endpoint, Ordering::Relaxed);
        self.to_clients
            .fetch_add(bytes.to_client, Ordering::Relaxed);
    }
}

impl TcpMetrics {
    /// Creates a set with everything at 0.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Connections of all APIs that are open now.
    #[must_use]
    pub fn open(&self) -> u64 {
        self.0.apis.open()
    }

    /// Returns the connections of the APIs in `routes`. Those that have reached no endpoint have failed.
    #[must_use]
    pub fn traffic_totals(&self, routes: &Routes) -> Vec<(String, TrafficTotals)> {
        let served = self.0.apis.all().into_iter().filter_map(|(id, counters)| {
            let totals = TrafficTotals {
                failed: counters.close_reasons[CloseReason::Endpoint.index()]
                    .load(Ordering::Relaxed),
                total: counters.opened.load(Ordering::Acquire),
                has_analytics: routes.api(&id)?.has_analytics,
            };
            Some((id, totals))
        });
        served.collect()
    }

    /// The counters of an API; see [`PerApi::of`].
    pub(crate) fn api(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<TcpApiCounters> {
        self.0.apis.of(id, is_live)
    }

    pub(crate) fn rejected(&self, reason: RejectReason) {
        self.0.rejected[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a record that the access log dropped.
    pub(crate) fn record_dropped(&self) {
        self.0.dropped.fetch_add(1, Ordering::Relaxed);
    }
}

/// One open connection.
#[derive(Debug)]
pub(crate) struct OpenConnection(Arc<TcpApiCounters>);

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.closed.fetch_add(1, Ordering::AcqRel);
    }
}

impl Collector for TcpMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let apis = self.0.apis.all();
        let mut family = encoder.encode_descriptor(
            names::EDGE_TCP_CONNECTIONS,
            "TCP client connections open now, by API",
            None,
            MetricType::Gauge,
        )?;
        for (id, counters) in &apis {
            let open = i64::try_from(counters.open()).unwrap_or(i64::MAX);
            let labels = [("api", id.as_str())];
            ConstGauge::new(open).encode(family.encode_family(&labels)?)?;
        }
        let mut family = encoder.encode_descriptor(
            names::EDGE_TCP_CLOSED,
            "Routed TCP connections that have closed, by API and close reason",
            None,
            MetricType::Counter,
        )?;
        for (id, counters) in &apis {
            for (close_reason, count) in CLOSE_REASONS.iter().zip(&counters.close_reasons) {
                let count = count.load(Ordering::Relaxed);
                if count > 0 {
                    let labels = [("api", id.as_str()), ("reason", *close_reason)];
                    let mut family = family.encode_family(&labels)?;
                    family.encode_counter::<NoLabelSet, _, u64>(&count, None)?;
                }
            }
        }
        let mut family = encoder.encode_descriptor(
            names::EDGE_TCP_REJECTED,
            "Rejected TCP client connections, by reason",
            None,
            MetricType::Counter,
        )?;
        for (reason, count) in REASONS.iter().zip(&self.0.rejected) {
            let count = count.load(Ordering::Relaxed);
            family
                .encode_family(&[("reason", *reason)])?
                .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        let mut family = encoder.encode_descriptor(
            names::EDGE_TCP_BYTES,
            "Bytes transferred by closed TCP connections, by API and receiver",
            None,
            MetricType::Counter,
        )?;
        for (id, counters) in &apis {
            let receivers = [
                ("endpoint", &counters.to_endpoints),
                ("client", &counters.to_clients),
            ];
            for (receiver, counter) in receivers {
                let count = counter.load(Ordering::Relaxed);
                family
                    .encode_family(&[("api", id.as_str()), ("to", receiver)])?
                    .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
            }
        }
        let dropped = self.0.dropped.load(Ordering::Relaxed);
        encoder
            .encode_descriptor(
                names::EDGE_TCP_ACCESS_LOG_DROPPED,
                "Access-log records of TCP connections dropped because the writer was behind",
                None,
                MetricType::Counter,
            )?
            .encode_counter::<NoLabelSet, _, u64>(&dropped, None)
    }
}
