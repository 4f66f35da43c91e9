//! Phase 8: calls the endpoint, or produces the response that a policy substituted. Source:
//! Gravitee APIM 4.6.

use std::{
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use super::messages::{self, MessageTransfer};
use http::{
    HeaderMap, HeaderValue, Method, StatusCode, Version,
    header::{
        ACCEPT_ENCODING, CONTENT_LENGTH, HOST, PROXY_AUTHENTICATE, PROXY_AUTHORIZATION, TRAILER,
        UPGRADE,
    },
};
use tidegate_edge_core::{error_keys, spans::finish_client_span};
use tidegate_edge_transport::{
    body::Body,
    message::{InterimResponses, RequestParts, Response},
    upstream::{TargetPath, UpgradedIo, UpstreamError, UpstreamReply, upstream_target},
};
use tidegate_expression::{Text, Value};
use tidegate_policy::{
    BoxFuture, Exchange, ExchangeResponse, Failure, Headers, Interceptor, Invocation, Invoker,
    MockResponse, Services,
};

use super::{
    Gateway,
    ai::{self, AiTransfer},
    balancing::{self, BalancedCall},
    body_limit::limited,
    failover,
    failures::{
        body_failure, connection_error, failure, invalid_uri, no_endpoint, response_failure,
    },
    pipeline::{Interruption, RequestPipeline},
    redirect::SentRequest,
    spans::RequestSpans,
};
use crate::{
    analytics::Capture,
    compile::CompiledApi,
    endpoint::{CompiledEndpoint, Destination, Endpoints},
    forwarded_headers::{filter_trailers, remove_shadowing},
    metrics::upstream_error_kind,
};

/// A call that was made, for the access log.
#[derive(Debug)]
pub(super) struct EndpointCall<'s> {
    pub(super) destination: Destination<'s>,
    /// Path of the call, without its query.
    pub(super) path: Option<String>,
    /// Time to the response head.
    pub(super) duration: Duration,
}

/// Transport state of an exchange, which policies do not see.
#[derive(Debug)]
pub(super) struct Transfer<'s> {
    /// The services of the API, whose use counts against its shares.
    pub(super) services: &'s Services,
    /// Address of the connection's peer.
    pub(super) peer: IpAddr,
    pub(super) request_body: Body,
    /// Where the endpoint's interim responses go.
    pub(super) interim: InterimResponses,
    pub(super) response_body: Body,
    /// Trailers of a response whose body was buffered. gRPC carries its status there.
    pub(super) response_trailers: Option<HeaderMap>,
    pub(super) upgrade: Option<Box<UpgradedIo>>,
    pub(super) called: Option<EndpointCall<'s>>,
    /// The endpoints of all attempts, if the API has balancing rules.
    pub(super) tried: Vec<Arc<CompiledEndpoint>>,
    /// The call of such an API that waits for its response.
    pub(super) awaited: Option<Box<BalancedCall<'s>>>,
    /// Whether the response holds the responder's headers, in addition to those that request steps
    /// set.
    pub(super) has_responded: bool,
    /// Present while the messages of the exchange are logged.
    pub(super) capture: Option<Box<Capture>>,
    /// Present if the API is traced.
    pub(super) spans: Option<Box<RequestSpans>>,
    /// Present if the request has reached the entrypoint of a message API.
    pub(super) messages: Option<Box<MessageTransfer<'s>>>,
    /// Present for a request to an LLM API, or from an MCP client.
    pub(super) ai: Option<Box<AiTransfer<'s>>>,
    /// The endpoint that a model or a session has decided.
    pub(super) pinned: Option<Box<Destination<'s>>>,
}

impl<'s> Transfer<'s> {
    #[inline]
    pub(super) fn new(
        services: &'s Services,
        peer: IpAddr,
        request_body: Body,
        interim: InterimResponses,
    ) -> Self {
        Self {
            services,
            peer,
            request_body,
            interim,
            response_body: Body::Empty,
            response_trailers: None,
            upgrade: None,
            called: None,
            tried: Vec::new(),
            awaited: None,
            has_responded: false,
            capture: None,
            spans: None,
            messages: None,
            ai: None,
            pinned: None,
        }
    }

    /// Sets the attribute `request.endpoint` to the name of the endpoint that was called last,
    /// unless a policy has set it.
    ///
    /// Call it only when no further attempt follows, because the attribute would route that
    /// attempt.
    pub(super) fn set_endpoint_attribute(&self, exchange: &mut Exchange) {
        let attributes = &mut exchange.attributes;
        if let Some(called) = &self.called
            && attributes.get_platform("request.endpoint").is_none()
        {
            attributes.set_platform("request.endpoint", &*called.destination.endpoint.name);
        }
    }

    /// Replaces the body of the response, and drops what belonged to the previous one.
    pub(super) fn replace_body(&mut self, body: Body) {
        self.response_body = body;
        self.response_trailers = None;
        self.upgrade = None;
        if let Some(messages) = &mut self.messages {
            messages.discard_response();
        }
    }

    /// Completes the headers of an attempt.
    #[inline]
    fn complete_headers(&self, headers: &mut Headers, exchange: &Exchange, gateway: &Gateway) {
        let forwarding = &gateway.context.settings.forwarding;
        forwarding.add_headers(&exchange.request, self.peer, headers);
        // The edge reads such responses as they pass.
        if self.ai.is_some() {
            headers.discard(&ACCEPT_ENCODING);
        }
        remove_shadowing(headers, &exchange.request.unusual_names);
    }

    /// Prepares for another attempt. `before` has the response headers that request steps have set.
    pub(super) fn discard_response(&mut self, exchange: &mut Exchange, before: &Headers) {
        self.replace_body(Body::Empty);
        self.has_responded = false;
        exchange.response = ExchangeResponse {
            headers: before.clone(),
            ..ExchangeResponse::default()
        };
    }

    /// Reads the request's body into the exchange, if it is not there yet.
    pub(super) async fn read_request(
        &mut self,
        exchange: &mut Exchange,
        bytes_max: u64,
    ) -> Result<(), Box<Failure>> {
        if exchange.request.content.bytes().is_some() {
            return Ok(());
        }
        let body = std::mem::take(&mut self.request_body);
        let limit = exchange.request.body_limit.as_deref();
        let bytes_max = limit.map_or(bytes_max, |limit| bytes_max.min(limit.bytes_max));
        let (content, _trailers) = body
            .collect_with_trailers(bytes_max, Some(&self.services.shares))
            .await
            .map_err(|error| Box::new(body_failure(&error, limit).with_cause(error)))?;
        exchange.request.content.set(content);
        Ok(())
    }

    /// Reads the response's body into the exchange, if it is not there yet.
    pub(super) async fn read_response(
        &mut self,
        exchange: &mut Exchange,
        bytes_max: u64,
    ) -> Result<(), Box<Failure>> {
        let is_endless = self.upgrade.is_some()
            || self
                .messages
                .as_ref()
                .is_some_and(|messages| messages.is_stream);
        if is_endless || exchange.response.content.bytes().is_some() {
            return Ok(());
        }
        let body = std::mem::take(&mut self.response_body);
        let read = body.collect_with_trailers(bytes_max, Some(&self.services.shares));
        let (content, trailers) = read.await.map_err(response_failure)?;
        exchange.response.content.set(content);
        self.response_trailers = trailers;
        Ok(())
    }
}

/// Obtains the response from the endpoint or a policy's substitute, through the interceptors that
/// policies installed.
pub(super) async fn invoke<'s>(
    pipeline: &mut RequestPipeline<'s>,
    gateway: &Gateway,
    api: &'s CompiledApi,
) -> Result<(), Interruption> {
    let (exchange, transfer) = (&mut pipeline.exchange, &mut pipeline.transfer);
    if exchange.interceptors.is_empty() {
        respond(exchange, transfer, gateway, api).await?;
    } else {
        let around = std::mem::take(&mut exchange.interceptors);
        let before = exchange.response.headers.clone();
        let mut outermost = Layer {
            around: &around,
            before: &before,
            transfer,
            gateway,
            api,
        };
        outermost.call(exchange).await?;
    }
    // Set even if no endpoint was called: a cache or a mock has responded.
    pipeline.transfer.has_responded = true;
    Ok(())
}

/// The invoker with the interceptors around it, innermost first.
struct Layer<'a, 's> {
    around: &'a [Arc<dyn Interceptor>],
    /// The response headers that request steps had set before the first call.
    before: &'a Headers,
    transfer: &'a mut Transfer<'s>,
    gateway: &'a Gateway,
    api: &'s CompiledApi,
}

impl Invocation for Layer<'_, '_> {
    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        let (gateway, api) = (self.gateway, self.api);
        let transfer = &mut *self.transfer;
        match self.around.split_last() {
            None => Box::pin(respond(exchange, transfer, gateway, api)),
            Some((outermost, around)) => {
                let before = self.before;
                Box::pin(async move {
                    let services = transfer.services;
                    let stage = transfer
                        .spans
                        .as_deref()
                        .and_then(|spans| spans.interceptor(services));
                    let mut inner = Layer {
                        around,
                        before,
                        transfer,
                        gateway,
                        api,
                    };
                    let services = stage.as_ref().map_or(services, |stage| &stage.services);
                    outermost.around(exchange, services, &mut inner).await
                })
            }
        }
    }

    fn read_response<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        let bytes_max = self.gateway.context.settings.content_bytes_max;
        Box::pin(self.transfer.read_response(exchange, bytes_max))
    }

    fn discard_response(&mut self, exchange: &mut Exchange) {
        self.transfer.discard_response(exchange, self.before);
    }
}

async fn respond<'s>(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    gateway: &Gateway,
    api: &'s CompiledApi,
) -> Result<(), Box<Failure>> {
    match (&exchange.invoker, &api.failover) {
        (Invoker::Mock(mock), _) => {
            respond_with_mock(&mut exchange.response, mock);
            Ok(())
        }
        (Invoker::Computed(responder), _) => {
            let (responder, services) = (Arc::clone(responder), transfer.services);
            let effort = exchange.effort(responder.needs());
            let computing =
                exchange.run_or_offload(services, effort, &responder, |responder, exchange| {
                    responder.respond(exchange)
                });
            let mock = computing.await??;
            respond_with_mock(&mut exchange.response, &mock);
            Ok(())
        }
        (Invoker::Endpoint, _) if transfer.messages.is_some() => {
            Box::pin(messages::call(exchange, transfer, gateway, api)).await
        }
        (Invoker::Endpoint, _) if matches!(transfer.ai.as_deref(), Some(AiTransfer::Llm(_))) => {
            Box::pin(ai::serve_llm(exchange, transfer, gateway, api)).await
        }
        (Invoker::Endpoint, None) => {
            let attempted = attempt(exchange, transfer, gateway, &api.endpoints, None);
            attempted
                .await
                .map_err(|error| error.into_failure(exchange))
        }
        // Boxed to keep every exchange's future small.
        (Invoker::Endpoint, Some(failover)) => {
            let endpoints = &api.endpoints;
            Box::pin(failover::call(
                exchange, transfer, gateway, endpoints, failover,
            ))
            .await
        }
    }
}

fn respond_with_mock(response: &mut ExchangeResponse, mock: &MockResponse) {
    response.status = mock.status;
    // Response headers set by request steps are kept, as with a real endpoint.
    for (name, value) in &mock.headers {
        response.headers.insert(name.clone(), value.clone());
    }
    response.content.set(mock.content.clone());
}

/// Why an attempt got no response.
pub(super) enum AttemptError {
    /// No endpoint is available, or none has the requested name.
    NoEndpoint,
    /// The request itself cannot be sent anywhere.
    Request(Box<Failure>),
    /// The endpoint did not respond.
    Upstream(UpstreamError),
    /// The endpoint responded with a redirect, whose target did not respond.
    Redirect(UpstreamError),
    /// No response head came within the time of one attempt.
    Slow,
}

impl AttemptError {
    pub(super) fn into_failure(self, exchange: &Exchange) -> Box<Failure> {
        match self {
            AttemptError::NoEndpoint => no_endpoint(),
            AttemptError::Request(failure) => failure,
            AttemptError::Upstream(error) | AttemptError::Redirect(error) => {
                failure(error, exchange.request.body_limit.as_deref())
            }
            AttemptError::Slow => Box::new(connection_error()),
        }
    }
}

/// Calls the next endpoint, with a `limit` on the time to the response head.
pub(super) async fn attempt<'s>(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    gateway: &Gateway,
    endpoints: &'s Endpoints,
    limit: Option<Duration>,
) -> Result<(), AttemptError> {
    let (pinned, tried) = (transfer.pinned.as_deref(), &transfer.tried);
    let destination = balancing::destination(exchange, pinned, tried, gateway, endpoints);
    let destination = destination.ok_or(AttemptError::NoEndpoint)?;
    let target = destination.target();
    let mut parts = build_head(exchange, &destination).map_err(AttemptError::Request)?;
    transfer.complete_headers(&mut parts.headers, exchange, gateway);
    let spans = transfer.spans.as_deref_mut();
    let span =
        spans.and_then(|spans| spans.attempt(&destination.endpoint.name, target, &mut parts));
    parts.interim = transfer.interim.clone();
    exchange.request.content.compact(&transfer.services.shares);
    let body = build_body(exchange, &mut transfer.request_body);
    if let Some(group) = destination.group {
        transfer.awaited = Some(BalancedCall::begin(group, &destination.endpoint, &body));
    }
    let mut body = filter_trailers(body, &parts.headers, target.options().version);
    if let Some(capture) = &mut transfer.capture {
        let path = capture.logged_uri(&parts.uri);
        body = capture.endpoint_request(&parts.method, path, &parts.headers, body);
    }
    let path = gateway.has_records.then(|| parts.uri.path().to_owned());
    let started = Instant::now();
    let sent_head = SentRequest::save(&destination.endpoint, target, &exchange.request, &parts);
    let sending = gateway.pools.send_parts(target, &mut parts, body);
    let sent = match limit {
        None => Some(sending.await),
        Some(limit) => tokio::time::timeout(limit, Box::pin(sending)).await.ok(),
    };
    let duration = started.elapsed();
    let responded = sent.as_ref().and_then(|sent| sent.as_ref().ok());
    destination.endpoint.traffic.count(
        gateway.metrics.number(),
        responded.map(|reply| reply.response.status),
        duration,
    );
    if let Some(span) = span {
        let result = sent.as_ref().map_or(Err("timeout"), |sent| {
            sent.as_ref().map_err(upstream_error_kind)
        });
        finish_client_span(span, result.map(|reply| reply.response.status));
    }
    let endpoint = destination.endpoint.clone();
    let balanced = transfer.awaited.take();
    if let Some(call) = &balanced {
        call.record(sent.as_ref(), exchange);
        transfer.tried.push(Arc::clone(&endpoint));
    }
    transfer.called = Some(EndpointCall {
        destination,
        path,
        duration,
    });
    let mut reply = sent.ok_or(AttemptError::Slow)?.map_err(|error| {
        gateway.metrics.upstream_failed(&error);
        AttemptError::Upstream(error)
    })?;
    if let Some(sent) = sent_head {
        let followed = Box::pin(sent.follow(reply, gateway, &endpoint));
        reply = followed.await.map_err(AttemptError::Redirect)?;
    }
    if let Some(call) = balanced {
        call.finish(&mut reply, exchange);
    }
    store_reply(reply, exchange, transfer);
    Ok(())
}

/// Makes the endpoint's reply the response of the exchange.
fn store_reply(mut reply: UpstreamReply, exchange: &mut Exchange, transfer: &mut Transfer<'_>) {
    if let Some(capture) = &mut transfer.capture {
        let Response {
            status,
            headers,
            body,
        } = &mut *reply.response;
        *body = capture.endpoint_response(*status, headers, std::mem::take(body));
    }
    let Response {
        status,
        headers,
        body,
    } = *reply.response;
    exchange.response.status = status;
    // Merge the endpoint's headers with those that request steps set on the response.
    exchange.response.headers.merge(headers);
    transfer.has_responded = true;
    transfer.response_body = body;
    transfer.upgrade = reply.upgrade;
}

fn build_head(
    exchange: &Exchange,
    destination: &Destination<'_>,
) -> Result<RequestParts, Box<Failure>> {
    let method = method(exchange)?;
    let overrides = exchange
        .attributes
        .get_platform("request.endpoint.override");
    let is_overridden = overrides
        .and_then(text_of)
        .is_some_and(|text| text.as_str() == "true");
    let replaced = TargetPath::default();
    let base = match (
        &destination.target_override,
        is_overridden && destination.path.is_some(),
    ) {
        (Some((_, path)), _) => path,
        (None, true) => &replaced,
        (None, false) => &destination.endpoint.path,
    };
    let own_query = exchange.request.query.to_text();
    let (path, query) = match &destination.path {
        None => (exchange.request.path.info(), own_query),
        Some((path, routed)) => (path.as_str(), joined(own_query, routed.as_deref())),
    };
    let (uri, raw_target) =
        upstream_target(base, path, query.as_deref()).ok_or_else(invalid_uri)?;
    // The exchange keeps its copy: a call may be retried, and response steps and errors read the
    // request.
    let mut headers = exchange.request.headers.clone();
    if destination.endpoint.propagated.host
        && let Ok(host) = HeaderValue::from_str(exchange.request.host())
        && !host.is_empty()
    {
        headers.set(HOST, host);
    }
    apply_endpoint_headers(&mut headers, &destination.endpoint);
    Ok(RequestParts {
        method,
        uri,
        raw_target,
        version: Version::HTTP_11,
        headers,
        ..RequestParts::default()
    })
}

/// Removes the request headers that must not reach the endpoint, and sets its configured ones.
pub(super) fn apply_endpoint_headers(headers: &mut Headers, endpoint: &CompiledEndpoint) {
    headers.discard(&CONTENT_LENGTH);
    headers.discard(&PROXY_AUTHENTICATE);
    headers.discard(&PROXY_AUTHORIZATION);
    if headers.find(&UPGRADE).is_none() {
        headers.discard(&TRAILER);
    }
    if !endpoint.propagated.accept_encoding {
        headers.discard(&ACCEPT_ENCODING);
    }
    for (name, value) in &endpoint.headers {
        headers.put(name, value);
    }
}

fn build_body(exchange: &Exchange, streamed: &mut Body) -> Body {
    let info = &exchange.request;
    match info.content.bytes() {
        Some(content) => Body::full(content.clone()),
        None => limited(std::mem::take(streamed), info.body_limit.as_deref()),
    }
}

fn joined(own: Option<Text>, routed: Option<&str>) -> Option<Text> {
    match (own, routed) {
        (own, None | Some("")) => own,
        (None, Some(routed)) => Some(Text::from(routed)),
        (Some(own), Some(routed)) => Some(Text::from(format!("{own}&{routed}"))),
    }
}

/// The client's method, unless a policy chose another.
pub(super) fn method(exchange: &Exchange) -> Result<Method, Box<Failure>> {
    let Some(chosen) = exchange
        .attributes
        .get_platform("request.method")
        .and_then(text_of)
    else {
        return Ok(exchange.request.method.clone());
    };
    Method::from_bytes(chosen.as_bytes()).map_err(|_invalid| {
        let failure =
            Failure::new(StatusCode::BAD_REQUEST).with_key(error_keys::INVALID_HTTP_METHOD);
        Box::new(failure.with_message("Invalid HTTP method"))
    })
}

fn text_of(value: &Value) -> Option<Text> {
    value.to_text()
}
