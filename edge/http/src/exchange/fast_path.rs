//! Fast path for passthrough APIs.
//!
//! Policies, conditions and access-log records need an exchange. Without them none is built: the
//! request goes straight from the client's connection to the endpoint's, and the response back.
//! Clients cannot tell the two paths apart. Failures are rendered by the full path
//! ([`RequestPipeline`]). A request that is sampled for analytics gets its record from what it keeps
//! anyway.
//!
//! - An API qualifies when it is compiled (`CompiledApi::passthrough_plan`) if it has exactly one plan, keyless and without
//!   a selection rule, and no flows, required flow match, CORS, failover, path mappings, response templates, message
//!   logging, deprecation, followed redirects or propagated client host.
//! - A request to it takes the fast path unless the edge has an access log, organisation flows or `X-Forwarded-Prefix` to add,
//!   or the request is a `COPY` or `MOVE`, or has `Upgrade`, a look-alike header name, or a client certificate that only a subscription trusts.
//! - The parsed head is changed in place, and sent on a pooled connection of the same worker. Both bodies stream.
//! - If no connection is made and the API has other endpoints, the full path takes the request over.

use std::{
    net::IpAddr,
    panic::AssertUnwindSafe,
    pin::pin,
    rc::Rc,
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::FutureExt as _;
use http::{
    HeaderValue, Method, StatusCode, Uri, Version,
    header::{HOST, UPGRADE},
};
use tidegate_edge_core::{
    access_log::AccessRecord,
    analytics::{Dimensions, Recorder},
    clock::now_ms,
    plan::CompiledPlan,
};
use tidegate_edge_transport::{
    body::{Body, RecordedBody},
    message::{Request, RequestParts, Response},
    server::{ConnectionInfo, Reply},
    upstream::{UpstreamError, UpstreamVersion, upstream_target},
};
use tidegate_model::api::HTTP_PROXY;
use tidegate_policy::{Failure, Headers, Services};

use super::{
    Gateway,
    access_record::{self, PendingRecord, ShortRecord, lossy, millis},
    call::apply_endpoint_headers,
    client::{CLIENT_IDENTIFIER, combined},
    collection::{Completion, Upload},
    ending::Observers,
    failures::{
        client_closed_request, invalid_uri, no_endpoint, request_timeout, upstream_failure,
    },
    gateway::Arrival,
    location::{ClientUrl, has_destination, map_location},
    open_streams::Access,
    outcome::{Class, status},
    pipeline::RequestPipeline,
    protocol::Proxy,
    timeout::with_timeout,
    transaction_ids::TransactionIds,
    worker_snapshot::{Route, WorkerSnapshot},
};
use crate::{
    endpoint::SelectedEndpoint,
    forwarded_headers::{Hop, filter_trailers, remove_shadowing},
    metrics::ApiCounters,
    routing::path_info,
};

/// A request on the fast path. Dropping it before the response counts as a client disconnect.
pub(super) struct FastPath<'a> {
    gateway: &'a Gateway,
    route: &'a Route<'a>,
    plan: &'a CompiledPlan,
    counters: &'a Arc<ApiCounters>,
    recorder: Option<&'a Recorder>,
    connection: &'a ConnectionInfo,
    started: Instant,
    correlation: CorrelationHeaders,
    /// The request as it arrived; forwarding changes its head in place.
    method: Method,
    version: Version,
    host: Option<Bytes>,
    /// Set when the head gets the endpoint's target instead.
    target: Option<Uri>,
    endpoint: Option<SelectedEndpoint<'a>>,
    /// The time to the endpoint's response head, or to its failure.
    endpoint_time: Option<Duration>,
    upload: Option<Rc<Upload>>,
    /// Whether the endpoint has certainly not seen the request, and another may accept it.
    is_unsent: bool,
    has_responded: bool,
}

/// Correlation headers, derived from the request and set on every response.
struct CorrelationHeaders {
    ids: TransactionIds,
    client_identifier: HeaderValue,
    /// The client's address, from which its identifier is derived.
    address: IpAddr,
}

impl CorrelationHeaders {
    fn of(gateway: &Gateway, headers: &mut Headers, connection: &ConnectionInfo) -> Self {
        let ids = TransactionIds::of(headers, &gateway.ids);
        let address = gateway.client(headers, connection.remote.ip());
        let mut clients = gateway.clients.borrow_mut();
        let anonymous = clients.get(address).identifier.clone();
        let supplied = headers.find_value(&CLIENT_IDENTIFIER);
        Self {
            client_identifier: combined(supplied, anonymous, Some(&ids.transaction)),
            ids,
            address,
        }
    }
}

/// What is needed to give a request to the full path, as long as nothing of its body has been read.
struct SpareRequest {
    parts: Box<RequestParts>,
    body: Option<Rc<RecordedBody>>,
}

impl SpareRequest {
    fn of(parts: &RequestParts, body: &mut Body, services: &Services) -> Self {
        let mut recorded = None;
        if !matches!(body, Body::Empty) {
            let kept =
                recorded.insert(RecordedBody::new(std::mem::take(body), 0, &services.shares));
            *body = kept.restart().unwrap_or_default();
        }
        Self {
            parts: Box::new(parts.clone()),
            body: recorded,
        }
    }

    fn into_request(self) -> Option<Request> {
        Some(Request {
            parts: self.parts,
            body: self.body.map_or(Some(Body::Empty), |body| body.restart())?,
        })
    }
}

impl<'a> FastPath<'a> {
    /// Takes the fast path if no flow, rule, log or trace of the API, the organisation or the edge needs
    /// the request. Otherwise the request is unchanged.
    #[inline]
    pub(super) fn begin(
        gateway: &'a Gateway,
        snapshot: &'a WorkerSnapshot,
        route: &'a Route<'a>,
        request: &mut Request,
        connection: &'a ConnectionInfo,
    ) -> Option<Self> {
        let Request { parts, body } = request;
        let tls = connection.tls.as_ref();
        let is_restricted = tls.is_some_and(|tls| tls.shared.is_restricted);
        let plan = route
            .served
            .api
            .passthrough_plan()
            .filter(|_| !is_restricted)?;
        let is_observed = gateway.access_log.is_some() || !route.snapshot.platform().is_empty();
        let is_traced = gateway.tracing(&route.served.api).is_some();
        // Look-alike header names are checked on the full path.
        if is_observed
            || is_traced
            || gateway.context.settings.forwarding.needs_exchange()
            || route.backend.endpoints.is_warming()
            || parts.has_unusual_names
            || has_destination(&parts.method)
            || parts.headers.find(&UPGRADE).is_some()
        {
            return None;
        }
        let recorder = gateway.recorder(&route.served.api);
        Some(Self {
            gateway,
            route,
            plan,
            counters: snapshot.counters(route, &gateway.metrics),
            recorder,
            connection,
            started: Instant::now(),
            correlation: CorrelationHeaders::of(gateway, &mut parts.headers, connection),
            method: parts.method.clone(),
            version: parts.version,
            host: parts.headers.take_shared(&HOST),
            target: None,
            endpoint: None,
            endpoint_time: None,
            upload: recorder.and_then(|_| Upload::tap(body)),
            is_unsent: false,
            has_responded: false,
        })
    }

    /// Forwards the request and returns the response, or the request if the full path must find another endpoint.
    pub(super) async fn run(mut self, request: Request) -> Result<Reply, Request> {
        let Request {
            mut parts,
            mut body,
        } = request;
        self.watch(&mut body);
        let has_alternatives = self.route.backend.endpoints.has_alternatives();
        let spare = has_alternatives.then(|| {
            SpareRequest::of(
                &parts,
                &mut body,
                self.route.services(&self.gateway.services),
            )
        });
        let result = {
            let forwarding_call = pin!(self.forward(&mut parts, body));
            AssertUnwindSafe(forwarding_call).catch_unwind().await
        };
        let failure = match result {
            Ok(Ok((mut response, elapsed))) => {
                self.watch(&mut response.body);
                let (status, mut reply) = (response.status, Reply::Response(response));
                let observers =
                    self.count(status, Class::of_head(&reply, None, false), None, elapsed);
                observers.follow(&mut reply, self.method == Method::HEAD, || {
                    self.short_record(status)
                });
                return Ok(reply);
            }
            Ok(Err(failure)) => Some(failure),
            Err(_panic) => None,
        };
        if let Some(mut request) = spare
            .filter(|_| self.is_unsent)
            .and_then(SpareRequest::into_request)
        {
            self.restore_host(&mut request.parts);
            self.has_responded = true;
            return Err(request);
        }
        self.restore_host(&mut parts);
        self.target.get_or_insert_with(|| parts.uri.clone());
        // Boxed to keep every exchange's future small.
        Ok(Box::pin(self.fail(parts, failure)).await)
    }

    fn restore_host(&self, parts: &mut RequestParts) {
        if let Some(Ok(host)) = self.host.clone().map(HeaderValue::from_maybe_shared) {
            parts.headers.set(HOST, host);
        }
    }

    #[inline]
    fn hop(&self) -> Hop<'_> {
        Hop {
            peer: self.connection.remote.ip(),
            scheme: self.connection.tls.as_ref().map_or("http", |_| "https"),
            host: self
                .host
                .as_deref()
                .and_then(|host| std::str::from_utf8(host).ok()),
            version: self.version,
        }
    }

    /// Makes a long body end when the plan is closed.
    #[inline]
    fn watch(&self, body: &mut Body) {
        if body.is_long_stream() {
            self.gateway
                .streams
                .watch(Access::anonymous(self.route.info, self.plan), body);
        }
    }

    /// Calls the endpoint; returns its response with the time it took.
    async fn forward(
        &mut self,
        parts: &mut RequestParts,
        body: Body,
    ) -> Result<(Box<Response>, Duration), Box<Failure>> {
        let (gateway, correlation) = (self.gateway, &self.correlation);
        let forwarding = &gateway.context.settings.forwarding;
        let endpoints = &self.route.backend.endpoints;
        let endpoint = gateway.random(|random| endpoints.next(random));
        let endpoint = endpoint.ok_or_else(no_endpoint)?;
        if endpoints.has_alternatives() && endpoint.reachability.is_skipped() {
            self.is_unsent = true;
            return Err(no_endpoint());
        }
        let path = path_info(self.route.context_path, parts.uri.path());
        let target = upstream_target(&endpoint.path, path, parts.raw_query());
        let (uri, raw_target) = target.ok_or_else(invalid_uri)?;
        self.target = Some(std::mem::replace(&mut parts.uri, uri));
        parts.raw_target = raw_target;
        self.endpoint = Some(endpoint);
        let endpoint = self.endpoint.as_ref().ok_or_else(no_endpoint)?;
        parts.version = Version::HTTP_11;
        correlation.ids.write(&mut parts.headers);
        apply_endpoint_headers(&mut parts.headers, endpoint);
        if !forwarding.fields.is_empty() {
            forwarding.add_headers(self.hop(), &mut parts.headers);
        }
        if !endpoint.headers.is_empty() {
            remove_shadowing(&mut parts.headers, &[]);
        }
        let version = endpoint.target.options().version;
        let body = filter_trailers(body, &parts.headers, None, version);
        // HTTP/2 consumes the head, but rendering a failure may need it.
        let is_consumed = version == UpstreamVersion::Http2;
        let mut saved = is_consumed.then(|| parts.clone());
        let sent = {
            let sending = pin!(gateway.pools.send_parts(&endpoint.target, parts, body));
            with_timeout(
                self.route
                    .backend
                    .timeout
                    .limit(gateway.context.settings.request_timeout),
                sending,
            )
            .await
        };
        let elapsed = self.started.elapsed();
        self.endpoint_time = Some(elapsed);
        let reply = match sent {
            Ok(Ok(reply)) => {
                endpoint.reachability.record(None);
                Ok(reply)
            }
            Ok(Err(error)) => {
                endpoint.reachability.record(Some(&error));
                self.is_unsent =
                    error.is_connect_failure() && !matches!(error, UpstreamError::Shed(_));
                gateway.metrics.upstream_failed(&error);
                Err(upstream_failure(&error, None))
            }
            Err(limit) => Err(request_timeout(limit)),
        };
        let status = reply.as_ref().ok().map(|reply| reply.response.status);
        let worker = gateway.metrics.number();
        endpoint.traffic.count(worker, status, elapsed);
        if reply.is_err()
            && let Some(saved) = saved.take()
        {
            *parts = saved;
        }
        let mut response = reply?.response;
        gateway.streams.check_after(elapsed, || {
            Some(Access::anonymous(self.route.info, self.plan))
        })?;
        let headers = &mut response.headers;
        if response.status != StatusCode::OK {
            let (hop, path) = (self.hop(), self.target.as_ref().map_or("", Uri::path));
            let client = ClientUrl {
                scheme: hop.scheme,
                headers: &saved.as_ref().unwrap_or(parts).headers,
                host: hop.host.unwrap_or_default(),
                path_info: path_info(self.route.context_path, path),
            };
            map_location(headers, self.route, endpoint, &client);
        }
        correlation
            .ids
            .write_response(headers, forwarding.endpoint_ids);
        headers.put(&CLIENT_IDENTIFIER, &correlation.client_identifier);
        Ok((response, elapsed))
    }

    /// Renders a failure for the client; `None` means a panic.
    async fn fail(&mut self, parts: Box<RequestParts>, failure: Option<Box<Failure>>) -> Reply {
        let request = Request {
            parts,
            body: Body::Empty,
        };
        let arrival = Arrival {
            instant: self.started,
            timestamp_ms: now_ms(),
        };
        let mut pipeline = RequestPipeline::begin(
            self.gateway,
            self.route,
            Box::new(Proxy),
            request,
            self.connection,
            arrival,
        );
        let ids = self.correlation.ids.clone();
        let identifier = self.correlation.client_identifier.clone();
        let mut reply = pipeline.fail_fast_path(ids, identifier, failure).await;
        let (status, elapsed) = (status(&reply), self.started.elapsed());
        let error = pipeline.error();
        let observers = self.count(status, Class::of_head(&reply, error, true), error, elapsed);
        // A gRPC client gets 200 for a failure, whose record keeps the failure's status.
        pipeline.report_grpc_failure(&mut reply);
        observers.follow(&mut reply, self.method == Method::HEAD, || None);
        reply
    }

    /// Counts the request, and returns what waits for its end.
    #[inline]
    fn count(
        &mut self,
        status: StatusCode,
        class: Class,
        error: Option<&Failure>,
        elapsed: Duration,
    ) -> Observers<'a> {
        self.has_responded = true;
        let metrics = &self.gateway.metrics;
        metrics.record_response(self.counters, status, elapsed);
        self.plan
            .traffic
            .count(metrics.number(), Some(status), elapsed);
        let error_key = class.error_key.or_else(|| error?.key.as_deref());
        let counted = self.recorder.map(|recorder| {
            let completion = Completion {
                dimensions: Dimensions {
                    api: self.route.info.id.as_str(),
                    entrypoint: HTTP_PROXY,
                    plan: self.plan.info.id.as_str(),
                    status: status.as_u16(),
                    error_key: error_key.unwrap_or_default(),
                    ..Dimensions::default()
                },
                outcome: class.outcome,
                started: self.started,
                latency: elapsed,
                now_ms: now_ms(),
                upload: self.upload.take(),
                has_content: false,
            };
            completion.count(recorder)
        });
        let pending = counted
            .as_ref()
            .filter(|counted| counted.is_sampled)
            .map(|_| {
                let mut record = self.record(status.as_u16(), error);
                record.error_key = error_key.map(str::to_owned);
                PendingRecord::new(record, None, metrics)
            });
        Observers {
            outcome: class.outcome,
            counters: self.counters,
            recorder: self.recorder,
            counted,
            span: None,
            pending,
            failure: None,
        }
    }

    fn short_record(&self, status: StatusCode) -> Option<ShortRecord> {
        self.recorder.filter(|recorder| recorder.logs())?;
        Some(ShortRecord {
            ids: self.correlation.ids.clone(),
            method: self.method.clone(),
            path: self.target.as_ref().map_or("", Uri::path).to_owned(),
            api: self.route.info.id.as_str().to_owned(),
            status,
            started: self.started,
            log: None,
            usage: None,
            metrics: Arc::clone(&self.gateway.metrics),
            node: Arc::clone(&self.gateway.context.node),
        })
    }

    /// Builds what analytics take of the record that the full path would build.
    fn record(&self, status: u16, error: Option<&Failure>) -> Box<AccessRecord> {
        let (api, correlation) = (self.route.info, &self.correlation);
        let path = self.target.as_ref().map_or("", Uri::path);
        let called = self.endpoint.as_ref().zip(self.endpoint_time);
        let endpoint = called.and_then(|(endpoint, _)| {
            let path = path_info(self.route.context_path, path);
            let (uri, _) = upstream_target(&endpoint.path, path, None)?;
            Some(endpoint.target.url(uri.path()))
        });
        let address = correlation.address.to_string();
        let mut record = Box::new(AccessRecord {
            request_id: lossy(correlation.ids.request.as_bytes()),
            transaction_id: lossy(correlation.ids.transaction.as_bytes()),
            api_id: Some(api.id.as_str().into()),
            api_name: Some(api.name.as_str().into()),
            api_type: Some("HTTP_PROXY"),
            plan_id: Some(self.plan.info.id.as_str().into()),
            subscription_id: Some(address.as_str().into()),
            client_identifier: Some(lossy(correlation.client_identifier.as_bytes())),
            security_type: Some(self.plan.security.kind()),
            http_method: self.method.as_str().to_owned(),
            host: lossy(self.host.as_deref().unwrap_or_default()),
            uri: path.to_owned(),
            http_version: access_record::version(self.version),
            scheme: self.connection.tls.as_ref().map_or("http", |_| "https"),
            status,
            remote_address: Some(address),
            local_address: Some(self.connection.local.ip()),
            endpoint,
            endpoint_response_time_ms: self.endpoint_time.map(millis),
            ..AccessRecord::default()
        });
        if let Some(error) = error {
            let message = || error.message.as_deref().map(str::to_owned);

            record.error_message = error.cause.clone().or_else(message);
        }
        record
    }
}

impl Drop for FastPath<'_> {
    fn drop(&mut self) {
        if self.has_responded {
            return;
        }
        let (status, elapsed) = (client_closed_request(), self.started.elapsed());
        self.count(status, Class::CLIENT_ABORTED, None, elapsed)
            .abandon();
    }
}
