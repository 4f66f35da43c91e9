//! The request as policies see it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use http::header::{HOST, HeaderName};
use http::uri::{Authority, PathAndQuery};
use http::{Method, Version};
use tidegate_expression::{Text, Value};

use super::content::Content;
use super::headers::Headers;
use super::path::RequestPath;
use super::query::Query;
use super::removal::TrailerRules;
use crate::outcome::Failure;

/// The request half of an exchange.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct ExchangeRequest {
    /// ID of this request.
    pub id: Text,
    /// ID that the client may have given to a chain of requests.
    pub transaction_id: Text,
    /// Method as received.
    pub method: Method,
    /// `http` or `https`.
    pub scheme: &'static str,
    /// Host and port the client named, from `Host` or `:authority`.
    ///
    /// The `Host` header is taken out of `headers`; one that is there was set by a policy.
    pub authority: Option<Authority>,
    /// Protocol version of the client.
    pub version: Version,
    /// Path as received, context path, and the rest below it.
    pub path: RequestPath,
    /// Query parameters.
    pub query: Query,
    /// Headers without `Host`.
    pub headers: Headers,
    /// Names of the client's headers that are [unusual](crate::is_unusual_name); empty for most
    /// requests.
    pub unusual_names: Vec<HeaderName>,
    /// The trailers that steps have ruled out, if any.
    pub trailer_rules: Option<Box<TrailerRules>>,
    /// Address of the client, from `X-Forwarded-For` where that is trusted.
    pub remote_address: IpAddr,
    /// Whether `remote_address` is that of an unlisted proxy. A rule that decides by the address must then deny.
    pub is_client_unknown: bool,
    /// Whether the request came from a trusted proxy, whose claims about the client are accepted.
    pub is_from_trusted_proxy: bool,
    /// Address the request arrived at.
    pub local_address: SocketAddr,
    /// Arrival in milliseconds since the Unix epoch.
    pub timestamp_ms: u64,
    /// Path parameters of the flows' selectors.
    pub path_parameters: Vec<PathParameter>,
    /// TLS details for `#request.ssl`, built once per connection.
    pub ssl: Option<Value>,
    /// TLS details of the client, built once per connection.
    pub tls: Option<Arc<TlsInfo>>,
    /// Whether an mTLS plan has accepted the connection's [pinned
    /// certificate](TlsInfo::pinned_certificate).
    pub is_pinned_subscriber: bool,
    /// Whether the request has a body of unknown length.
    pub has_unsized_body: bool,
    /// The method of every call in the protocol to which a step has converted the request, such as `POST` for SOAP.
    pub protocol_method: Option<Method>,
    /// Whether a call of gRPC-Web reaches the endpoint as gRPC, set by a policy.
    pub translates_grpc_web: bool,
    /// Whether a response step may read the body, so that a cache must not leave it out. Known after the request steps.
    pub needs_response_body: bool,
    /// Limit of a body that streams, set by a policy.
    pub body_limit: Option<Box<BodyLimit>>,
    /// The body if a step needs it.
    pub content: Content,
}

impl ExchangeRequest {
    /// The cause to record for a request that is denied because [its client is unknown](Self::is_client_unknown).
    pub const UNKNOWN_CLIENT: &'static str = "the client is unknown: a private peer sent X-Forwarded-For, and is not in --trusted-proxies";

    /// Creates a request for `target` below `context_path`, with defaults for everything else.
    #[must_use]
    pub fn new(method: Method, target: PathAndQuery, context_path: Arc<str>) -> Self {
        Self::at(method, RequestPath::new(target, context_path))
    }

    /// Like [`Self::new`], for a target that is already split.
    #[must_use]
    #[inline]
    pub fn at(method: Method, path: RequestPath) -> Self {
        let query = Query::new(path.target.query());
        Self {
            id: Text::constant(""),
            transaction_id: Text::constant(""),
            method,
            scheme: "http",
            authority: None,
            version: Version::HTTP_11,
            path,
            query,
            headers: Headers::default(),
            unusual_names: Vec::new(),
            trailer_rules: None,
            remote_address: IpAddr::from([127, 0, 0, 1]),
            is_client_unknown: false,
            is_from_trusted_proxy: false,
            local_address: SocketAddr::from(([127, 0, 0, 1], 0)),
            timestamp_ms: 0,
            path_parameters: Vec::new(),
            ssl: None,
            tls: None,
            is_pinned_subscriber: false,
            has_unsized_body: false,
            protocol_method: None,
            translates_grpc_web: false,
            needs_response_body: false,
            body_limit: None,
            content: Content::default(),
        }
    }

    /// Replaces the target by the one that the client sent, which differs from it by
    /// [`escape_query`](super::escape_query) alone.
    pub fn set_raw_target(&mut self, target: Box<str>) {
        self.query = Query::new(target.split_once('?').map(|(_, query)| query));
        self.path.raw_target = Some(target);
    }

    /// Returns the host with its port: as a policy set it, else as the client named it.
    #[must_use]
    pub fn host(&self) -> &str {
        self.headers
            .find_text(&HOST)
            .or_else(|| self.authority.as_ref().map(Authority::as_str))
            .unwrap_or_default()
    }

    /// Returns the scheme that the client used, which differs from `scheme` behind a trusted proxy that ends TLS.
    #[must_use]
    pub fn client_scheme(&self) -> &'static str {
        if self.is_from_trusted_proxy && self.headers.is_forwarded_secure() {
            "https"
        } else {
            self.scheme
        }
    }

    /// Names the client's version of the protocol as the reference engine does, such as `HTTP_1_1`.
    #[must_use]
    pub fn version_name(&self) -> &'static str {
        match self.version {
            Version::HTTP_10 => "HTTP_1_0",
            Version::HTTP_2 => "HTTP_2",
            _ => "HTTP_1_1",
        }
    }
}

/// TLS details of the client.
#[derive(Clone, Debug, Default)]
pub struct TlsInfo {
    /// The client's verified certificate and its chain in DER, its own first; empty without one.
    pub client_certificates: Vec<Bytes>,
    /// The client's certificate in DER, if it is trusted only because a subscription has it. No authority has verified
    /// its names, so it is not among `client_certificates`.
    pub pinned_certificate: Option<Bytes>,
    /// Whether the listener requires a certificate and the client's is pinned: only its mTLS subscriptions admit it.
    pub is_restricted: bool,
    /// Server name that the client requested (SNI).
    pub server_name: Option<Text>,
    /// Protocol version, such as `TLSv1.3`.
    pub version: &'static str,
    /// Cipher suite by its IANA name.
    pub cipher_suite: &'static str,
}

impl TlsInfo {
    /// Returns the certificate that mTLS plans look up.
    #[must_use]
    pub fn plan_certificate(&self) -> Option<&Bytes> {
        let verified = self.client_certificates.first();
        verified.or(self.pinned_certificate.as_ref())
    }
}

/// Size limit for a request body of unknown length, and the failure for exceeding it.
#[derive(Clone, Debug)]
pub struct BodyLimit {
    /// Maximum size in bytes.
    pub bytes_max: u64,
    /// The failure of a longer body.
    pub failure: Failure,
}

/// A value taken from the path by a `:name` segment of a flow selector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathParameter {
    /// Name without the colon.
    pub name: Arc<str>,
    /// The segment of the path, percent-decoded.
    pub value: Text,
}
