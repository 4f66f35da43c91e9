//! The interface of discovery sources, and their errors.

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::{body::BodyError, upstream::UpstreamError};

use super::instance::Instance;

/// Why a source gave no answer that can be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DiscoveryError {
    /// It was not reached.
    #[error("the source was not reached")]
    Call(#[from] UpstreamError),
    /// Its answer broke off.
    #[error("the answer broke off")]
    Body(#[from] BodyError),
    /// It refused.
    #[error("the source answered with status {0}")]
    Status(u16),
    /// Its answer is no JSON of the expected form.
    #[error("the answer is malformed")]
    Malformed(#[from] serde_json::Error),
    /// Its answer misses something or is too large.
    #[error("the answer has {0}")]
    Unusable(&'static str),
    /// The service has several ports, and the definition selects none.
    #[error("the service has several ports; set `port` to one of {0}")]
    AmbiguousPort(String),
    /// A file with a token cannot be read.
    #[error("{file} cannot be read")]
    File {
        /// The file.
        file: Box<str>,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// The name servers gave no answer.
    #[error("the name servers gave no answer")]
    Dns(#[from] hickory_resolver::net::NetError),
    /// Nothing came in time.
    #[error("no answer in time")]
    Timeout,
}

/// Asks one source about one group. It keeps its place between answers: an index, a version, an expiry.
pub(crate) trait Provider {
    /// Waits until the endpoints may have changed, at the first time and after a failure not at all,
    /// and returns all of them. Dropping the future loses nothing but time.
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>>;
}
