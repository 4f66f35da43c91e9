//! Calls that policies and resources make to other systems.

use std::{fmt, net::IpAddr, rc::Rc, sync::Arc, time::Duration};

use bytes::Bytes;
use thiserror::Error;
use tidegate_model::api::SslOptions;

use crate::{
    budget::{ApiShares, Shed},
    future::BoxFuture,
};

/// An HTTP client with connection pooling.
pub trait HttpClient: fmt::Debug {
    /// Sends a request and reads the whole response.
    ///
    /// # Errors
    /// Fails if no complete response came within the call's limits. A status is never an error.
    fn send(&self, call: OutboundCall) -> BoxFuture<'_, Result<http::Response<Bytes>, CallError>>;

    /// Returns a client whose connections and responses count against the shares of an API; `None` if this one counts nothing.
    fn for_api(&self, _shares: &ApiShares) -> Option<Rc<dyn HttpClient>> {
        None
    }
}

/// Resolves host names.
pub trait NameResolver: fmt::Debug {
    /// Returns the addresses of `host`, which may be an address itself; never an empty list.
    ///
    /// # Errors
    /// Fails if the name has no address or the lookup timed out.
    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, Result<Vec<IpAddr>, CallError>>;

    /// Returns a resolver whose lookups count against the shares of an API; `None` if this one counts nothing.
    fn for_api(&self, _shares: &ApiShares) -> Option<Rc<dyn NameResolver>> {
        None
    }
}

/// One call.
#[derive(Clone, Debug)]
pub struct OutboundCall {
    /// The request; its URI is absolute.
    pub request: http::Request<Bytes>,
    /// How to send it.
    pub options: Arc<CallOptions>,
}

/// How a call is sent. Compiled with the configuration: the calls of an API with equal options share connections.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct CallOptions {
    /// Timeout for name lookup, connection and handshake.
    pub connect_timeout: Duration,
    /// Timeout for the whole call.
    pub timeout: Duration,
    /// Longest response body in bytes.
    pub response_bytes_max: u64,
    /// How many redirects are followed.
    pub redirects_max: u8,
    /// Whether the node's outbound proxy is used.
    pub use_system_proxy: bool,
    /// Whether the call uses HTTP/2, as gRPC does. The trailers of its response are then added to the headers.
    pub is_http2: bool,
    /// Whether the peer may get the call twice, whatever its method. It is then repeated if a reused connection closes
    /// without a response.
    pub tolerates_duplicates: bool,
    /// Whether the TLS peer's name is verified; leave it on.
    pub verify_peer: bool,
    /// PEM certificates trusted besides the system's.
    pub trusted_certificates: Option<Arc<str>>,
    /// Trust and key stores, which replace `verify_peer` and `trusted_certificates`.
    pub ssl: Option<Arc<SslOptions>>,
}

impl Default for CallOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(2),
            timeout: Duration::from_secs(5),
            response_bytes_max: 2 * 1024 * 1024,
            redirects_max: 0,
            use_system_proxy: false,
            is_http2: false,
            tolerates_duplicates: false,
            verify_peer: true,
            trusted_certificates: None,
            ssl: None,
        }
    }
}

/// Why a call produced no response.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CallError {
    /// The URL is not absolute, or its scheme is not http or https.
    #[error("invalid URL: {0}")]
    InvalidUrl(String),
    /// This node does not make such calls.
    #[error("refused: {0}")]
    Refused(String),
    /// The name has no address.
    #[error("no address for {0}")]
    UnknownHost(String),
    /// No connection.
    #[error("cannot connect: {0}")]
    Connect(String),
    /// The call timed out.
    #[error("no complete response in time")]
    Timeout,
    /// The response was longer than allowed.
    #[error("the response is longer than {bytes_max} bytes")]
    TooLarge {
        /// The limit in bytes.
        bytes_max: u64,
    },
    /// The connection failed or the response was not valid HTTP.
    #[error("broken response: {0}")]
    Broken(String),
    /// The call was shed.
    #[error(transparent)]
    Overloaded(Shed),
}
