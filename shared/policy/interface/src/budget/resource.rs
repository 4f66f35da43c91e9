//! The shared resources, and the error of work that exceeds a share.

use http::{
    HeaderValue, StatusCode,
    header::{CONNECTION, RETRY_AFTER},
};
use strum::VariantArray;

use crate::outcome::Failure;

/// The error key of a request that is shed.
pub const OVERLOADED_KEY: &str = "GATEWAY_OVERLOADED";

/// Something that the APIs of an edge share. Its name in snake case is a stable metric label.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display, strum::IntoStaticStr, VariantArray,
)]
#[strum(serialize_all = "snake_case")]
pub enum Resource {
    /// Bytes of bodies, messages and their buffers.
    Memory,
    /// Bytes of cache entries.
    CacheMemory,
    /// File descriptors. The permits of connections include theirs.
    OpenFiles,
    /// Connections of HTTP clients.
    HttpConnections,
    /// Open requests of HTTP/2 clients.
    Http2Streams,
    /// Connections of Kafka clients.
    KafkaConnections,
    /// Connections of the clients of TCP APIs.
    TcpConnections,
    /// Connections to HTTP endpoints, to the brokers of message APIs, and to systems that policies call.
    UpstreamConnections,
    /// Connections to one endpoint. The endpoint has its own limit, so only rejections are counted here.
    EndpointConnections,
    /// Jobs that wait for or run on the compute and script threads.
    ComputeJobs,
    /// Steps in the slow lanes.
    SlowSteps,
    /// Calls that no request waits for, such as shadowed requests.
    BackgroundTasks,
    /// Responses that are being compressed.
    Compressions,
    /// Requests that wait for the owner of a shared counter, or for Redis.
    CounterWaits,
    /// Counters of limits that edges share. Their tables have their own limits, so only rejections are counted here.
    Counters,
    /// Subscribers of message APIs, webhooks included.
    Subscribers,
    /// Pipes that splice Kafka responses between sockets.
    SplicePipes,
}

impl Resource {
    /// All resources, in the order of their discriminants.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// Returns the total of an edge with `workers` worker threads. A running edge derives the totals of memory and
    /// connections from its settings and its machine instead.
    #[must_use]
    pub fn default_total(self, workers: usize) -> usize {
        let per_worker: usize = match self {
            Self::Memory => 896 << 20,
            Self::CacheMemory => 128 << 20,
            Self::HttpConnections
            | Self::KafkaConnections
            | Self::TcpConnections
            | Self::UpstreamConnections => 16_384,
            Self::Http2Streams | Self::Subscribers => 32_768,
            Self::OpenFiles => 1 << 20,
            Self::EndpointConnections | Self::Counters => 0,
            // All workers wait for the same connections.
            Self::CounterWaits => return 16_384,
            Self::ComputeJobs => 8192,
            Self::SlowSteps | Self::BackgroundTasks => 2048,
            Self::Compressions => 384,
            // Each has 16 pages. Once a user's pipes total 16,384 pages, new ones get only two (pipe(7)).
            Self::SplicePipes => return 512,
        };
        per_worker.saturating_mul(workers)
    }

    /// Returns the number of [`Resource::OpenFiles`] that one unit takes. A client of Kafka or TCP has its own upstream connection.
    pub(super) fn open_files(self) -> usize {
        match self {
            Self::HttpConnections | Self::UpstreamConnections => 1,
            Self::KafkaConnections | Self::TcpConnections => 2,
            _ => 0,
        }
    }
}

/// Work was rejected, because its API has used up its share of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the API has used up its share of {0}")]
pub struct Shed(pub Resource);

/// The record names the resource; the client learns only that it may try again.
impl From<Shed> for Failure {
    fn from(shed: Shed) -> Self {
        let failure = Self::new(StatusCode::SERVICE_UNAVAILABLE)
            .with_key(OVERLOADED_KEY)
            .with_message("The API is overloaded")
            .with_header(RETRY_AFTER, HeaderValue::from_static("1"))
            .with_cause(shed)
            .temporary();
        match shed.0 {
            Resource::HttpConnections | Resource::OpenFiles => {
                failure.with_header(CONNECTION, HeaderValue::from_static("close"))
            }
            _ => failure,
        }
    }
}

impl From<Shed> for Box<Failure> {
    fn from(shed: Shed) -> Self {
        Self::new(shed.into())
    }
}
