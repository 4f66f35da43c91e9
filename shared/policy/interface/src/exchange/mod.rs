//! One HTTP request with its response, as policies see and change it.

mod attributes;
mod conditions;
mod content;
mod field_kind;
mod header_name;
mod headers;
mod lines;
mod path;
mod query;
mod readings;
mod scope;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use http::header::{HOST, HeaderMap, HeaderName};
use http::uri::{Authority, PathAndQuery};
use http::{Method, StatusCode, Version};
use tidegate_expression::{Ambient, Condition, Evaluation, Needs, Text, Value};

pub use attributes::Attributes;
pub(crate) use attributes::without_prefix;
pub use conditions::FailedConditions;
pub use content::Content;
pub use field_kind::FieldKind;
pub use header_name::{are_lookalike_names, is_unusual_name};
pub use headers::Headers;
pub use lines::FieldLine;
pub use path::RequestPath;
pub use query::{Query, QueryParameter, escape_query};
pub use readings::other_readings;

use crate::compute::{Effort, Unfinished};
use crate::facts::{ApiFacts, NodeFacts, PlanFacts, SubscriptionFacts};
use crate::interceptor::{Interceptor, Reporting};
use crate::outcome::Failure;
use crate::services::Services;

/// One HTTP request with its response.
///
/// An exchange is owned by one worker; nothing in it is locked. Long work runs on a copy on another thread. It is the scope of
/// expressions.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The request as it stands now.
    pub request: RequestFacts,
    /// The response as it stands now.
    pub response: ResponseFacts,
    /// What policies have set.
    pub attributes: Attributes,
    /// The API the exchange belongs to.
    pub api: Arc<ApiFacts>,
    /// The node that serves the exchange.
    pub node: Arc<NodeFacts>,
    /// The plan, once the security chain has chosen it.
    pub plan: Option<Arc<PlanFacts>>,
    /// The subscription, once the security chain has found it.
    pub subscription: Option<Arc<SubscriptionFacts>>,
    /// What answers the request.
    pub invoker: Invoker,
    /// What stands around the invoker, the last one outermost.
    pub interceptors: Vec<Arc<dyn Interceptor>>,
    /// What policies add to the exchange's record; see [`Exchange::reporting_mut`].
    pub reporting: Option<Box<Reporting>>,
    /// The failure being rendered, for response templates.
    pub error: Option<Box<ErrorFacts>>,
    /// The subscription of a client that does not identify itself, if the worker knows it already.
    pub anonymous: Option<Arc<SubscriptionFacts>>,
    /// When the client's token ends, in milliseconds since 1970, if it says so: connections may outlive it.
    pub token_ends_ms: Option<u64>,
    /// In a cell, because flows are chosen while parts of the exchange are borrowed.
    failed_conditions: RefCell<Option<Box<FailedConditions>>>,
    ambient: Arc<dyn Ambient>,
}

impl Exchange {
    /// Begins an exchange: no plan, no attributes, the endpoint as invoker.
    #[must_use]
    #[inline]
    pub fn new(
        request: RequestFacts,
        api: Arc<ApiFacts>,
        node: Arc<NodeFacts>,
        services: &Services,
    ) -> Self {
        Self {
            request,
            response: ResponseFacts::default(),
            attributes: Attributes::default(),
            api,
            node,
            plan: None,
            subscription: None,
            invoker: Invoker::Endpoint,
            interceptors: Vec::new(),
            reporting: None,
            error: None,
            anonymous: None,
            token_ends_ms: None,
            failed_conditions: RefCell::default(),
            ambient: Arc::clone(&services.ambient),
        }
    }

    /// Returns what policies add to the exchange's record, to add more.
    pub fn reporting_mut(&mut self) -> &mut Reporting {
        self.reporting.get_or_insert_default()
    }

    /// Returns an attribute as expressions see it: set by a policy under this name, then set with
    /// the platform prefix, then a fact of the exchange such as `plan` or `api.name`.
    #[must_use]
    pub fn attribute(&self, name: &str) -> Value {
        scope::attribute(self, name)
    }

    /// How much work it is to read the bodies in `needs`, and to evaluate the expressions on them.
    #[must_use]
    pub fn effort(&self, needs: Needs) -> Effort {
        let length = |is_read: bool, content: &Content| {
            let bytes = content.bytes().filter(|_| is_read);
            bytes.map_or(0, Bytes::len)
        };
        let request = length(needs.request_content, &self.request.content);
        let response = length(needs.response_content, &self.response.content);
        let attributes = match needs.evaluation {
            Evaluation::Instant => 0,
            Evaluation::Linear | Evaluation::Searching => self.attributes.text_bytes(),
        };
        Effort::of(needs, request + response + attributes)
    }

    /// Whether a condition holds. It is evaluated on another thread if that may take long.
    ///
    /// # Errors
    /// [`Unfinished`] if it could not be evaluated there.
    pub async fn meets(
        &mut self,
        condition: &Condition,
        services: &Services,
    ) -> Result<bool, Unfinished> {
        let effort = self.effort(condition.needs());
        let evaluating = self.work(services, effort, condition, |condition, exchange| {
            exchange.holds(condition)
        });
        evaluating.await
    }

    /// Does small work at once and large work on another thread, on a copy that replaces the exchange when it is done.
    ///
    /// `shared` is what the work uses, such as a template. It is cloned only for another thread.
    ///
    /// # Errors
    /// [`Unfinished`] if there is no result; the exchange is unchanged.
    pub async fn work<S: Clone + Send + 'static, T: Send + 'static>(
        &mut self,
        services: &Services,
        effort: Effort,
        shared: &S,
        work: impl FnOnce(&S, &mut Self) -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        if effort == Effort::Small {
            return Ok(work(shared, self));
        }
        let (shared, mut copy) = (shared.clone(), self.clone());
        // Boxed: its room would otherwise be part of every exchange.
        let working = Box::pin(services.compute(move || {
            let value = work(&shared, &mut copy);
            (value, copy)
        }));
        let (value, changed) = working.await?;
        *self = changed;
        Ok(value)
    }
}

/// The request half of an exchange.
#[derive(Clone, Debug)]
pub struct RequestFacts {
    /// Id of this request.
    pub id: Text,
    /// Id that the client may have given to a chain of requests.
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
    /// Names of the client's headers that are [unusual](is_unusual_name); empty for most requests.
    pub unusual_names: Vec<HeaderName>,
    /// Address of the client, from `X-Forwarded-For` where that is trusted.
    pub remote_address: IpAddr,
    /// Whether a proxy that the edge trusts has sent the request, so that its word on who the client is counts.
    pub is_from_trusted_proxy: bool,
    /// Address the request arrived at.
    pub local_address: SocketAddr,
    /// Arrival in milliseconds since the Unix epoch.
    pub timestamp_ms: u64,
    /// Path parameters of the flows' selectors.
    pub path_parameters: Vec<PathParameter>,
    /// TLS facts for `#request.ssl`, built once per connection.
    pub ssl: Option<Value>,
    /// What TLS says of the client, built once per connection.
    pub tls: Option<Arc<TlsFacts>>,
    /// Whether an mTLS plan has accepted the connection's [pinned certificate](TlsFacts::pinned_certificate).
    pub is_pinned_subscriber: bool,
    /// Whether a body follows whose length the client has not said.
    pub has_unmeasured_body: bool,
    /// Limit of a body that streams, set by a policy.
    pub body_limit: Option<Box<BodyLimit>>,
    /// The body if a step needs it.
    pub content: Content,
}

impl RequestFacts {
    /// Makes a request for `target` below `context_path`, all else at its least.
    #[must_use]
    pub fn new(method: Method, target: PathAndQuery, context_path: Arc<str>) -> Self {
        let query = Query::new(target.query());
        Self {
            id: Text::constant(""),
            transaction_id: Text::constant(""),
            method,
            scheme: "http",
            authority: None,
            version: Version::HTTP_11,
            path: RequestPath::new(target, context_path),
            query,
            headers: Headers::default(),
            unusual_names: Vec::new(),
            remote_address: IpAddr::from([127, 0, 0, 1]),
            is_from_trusted_proxy: false,
            local_address: SocketAddr::from(([127, 0, 0, 1], 0)),
            timestamp_ms: 0,
            path_parameters: Vec::new(),
            ssl: None,
            tls: None,
            is_pinned_subscriber: false,
            has_unmeasured_body: false,
            body_limit: None,
            content: Content::default(),
        }
    }

    /// Replaces the target by the one that the client sent, which differs from it by [`escape_query`] alone.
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

/// What TLS says of the client.
#[derive(Clone, Debug, Default)]
pub struct TlsFacts {
    /// The client's verified certificate and its chain in DER, its own first; empty without one.
    pub client_certificates: Vec<Bytes>,
    /// The client's certificate in DER, if it is trusted only because a subscription has it. No authority has verified
    /// its names, so it is not among `client_certificates`.
    pub pinned_certificate: Option<Bytes>,
    /// Whether the listener requires a certificate and the client's is pinned: only its mTLS subscriptions admit it.
    pub is_restricted: bool,
    /// Name the client asked for.
    pub server_name: Option<Text>,
    /// Protocol version, such as `TLSv1.3`.
    pub version: &'static str,
    /// Cipher suite by its IANA name.
    pub cipher_suite: &'static str,
}

impl TlsFacts {
    /// Returns the certificate that mTLS plans look up.
    #[must_use]
    pub fn plan_certificate(&self) -> Option<&Bytes> {
        let verified = self.client_certificates.first();
        verified.or(self.pinned_certificate.as_ref())
    }
}

/// Most bytes of a request body whose length is not known before, and what exceeding it means.
#[derive(Clone, Debug)]
pub struct BodyLimit {
    /// Most bytes.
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

/// The response half of an exchange.
#[derive(Clone, Debug, Default)]
pub struct ResponseFacts {
    /// Status of the response.
    pub status: StatusCode,
    /// Headers of the response.
    pub headers: Headers,
    /// The body if a step needs it.
    pub content: Content,
}

/// What answers the request.
#[derive(Clone, Debug, Default)]
pub enum Invoker {
    /// The endpoint chosen by routing and load balancing.
    #[default]
    Endpoint,
    /// A fixed answer; request steps after the mock still ran, response steps run on it.
    Mock(Box<MockResponse>),
    /// The same, but computed when the endpoint would be called, so that it sees what all request steps have done.
    Computed(Arc<dyn Responder>),
}

/// Computes a response in place of the endpoint.
pub trait Responder: Send + Sync + std::fmt::Debug {
    /// Tells what computing the response reads, and how long it may take.
    fn needs(&self) -> Needs;

    /// Computes the response.
    ///
    /// # Errors
    /// The failure that the client gets instead.
    fn respond(&self, exchange: &Exchange) -> Result<MockResponse, Box<Failure>>;
}

/// The answer of a mock.
#[derive(Clone, Debug)]
pub struct MockResponse {
    /// Status of the answer.
    pub status: StatusCode,
    /// Headers of the answer, content type included.
    pub headers: HeaderMap,
    /// Body of the answer.
    pub content: Bytes,
}

/// A failure as response templates see it.
#[derive(Clone, Debug)]
pub struct ErrorFacts {
    /// Status the failure asked for.
    pub status: StatusCode,
    /// Key of the failure.
    pub key: Option<Text>,
    /// Message of the failure.
    pub message: Option<Text>,
    /// Parameters of the failure.
    pub parameters: Vec<(Text, Value)>,
}
