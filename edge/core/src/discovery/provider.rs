//! The interface of discovery sources, and their errors.

use std::time::Duration;

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::{body::BodyError, upstream::UpstreamError};
use tidegate_net::Backoff;

use super::instance::Instance;

/// Minimum interval between queries, for sources that change constantly.
pub(super) const QUERY_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// A source that recovers is noticed within the maximum.
pub(super) const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(500), Duration::from_secs(30)).with_jitter(0.5, 1.0);

/// How long clients wait for the first query of a group. After that it is reported as failed, but continues.
pub(super) const FIRST_QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Error querying a discovery source.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DiscoveryError {
    /// The source is unreachable.
    #[error("cannot reach the source")]
    Call(#[from] UpstreamError),
    /// The response body is incomplete.
    #[error("the response is incomplete")]
    Body(#[from] BodyError),
    /// The source returned an error status.
    #[error("the source responded with status {0}")]
    Status(u16),
    /// The response is not JSON of the expected shape.
    #[error("the response is malformed")]
    Malformed(#[from] serde_json::Error),
    /// The response lacks something or is too large.
    #[error("invalid response: {0}")]
    InvalidResponse(&'static str),
    /// The service has several ports, and the definition selects none.
    #[error("the service has several ports; set `port` to one of {0}")]
    AmbiguousPort(String),
    /// The service has ports, but not the selected one, and so no endpoints.
    #[error("the service's pods have no such port; set `port` to one of {0}")]
    UnknownPort(String),
    /// The slices have ports, but not the port of the Service that a route names.
    #[error(
        "no EndpointSlice has this port of the Service; check its `targetPort` and name against {0}"
    )]
    UnknownTargetPort(String),
    /// A file with a token cannot be read.
    #[error("cannot read {file}")]
    File {
        /// The file.
        file: Box<str>,
        /// The I/O error.
        #[source]
        source: std::io::Error,
    },
    /// The DNS lookup failed.
    #[error("DNS lookup failed")]
    Dns(#[from] hickory_resolver::net::NetError),
    /// The query timed out.
    #[error("the query timed out")]
    Timeout,
    /// A shared watch has failed, for this cause.
    #[error("{0}")]
    Watch(String),
}

/// Queries one source for one group, keeping a cursor between responses: an index, a version or an
/// expiry.
pub(crate) trait Provider {
    /// Waits until the endpoints may have changed and returns all of them. Does not wait on the
    /// first call. Cancel safe.
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>>;

    /// Whether the call after a failure queries the source at once, so that the caller must back off.
    fn needs_backoff(&self) -> bool {
        true
    }
}
