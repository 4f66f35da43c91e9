//! The interface of discovery sources, and their errors.

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::{body::BodyError, upstream::UpstreamError};

use super::instance::Instance;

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
}

/// Queries one source for one group, keeping a cursor between responses: an index, a version or an
/// expiry.
pub(crate) trait Provider {
    /// Waits until the endpoints may have changed and returns all of them. Does not wait on the
    /// first call or after a failure. Cancel safe.
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>>;
}
