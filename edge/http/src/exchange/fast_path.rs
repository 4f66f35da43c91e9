//! Fast path for passthrough APIs.
//!
//! Policies, conditions and access-log records need an exchange. Without them none is built: the
//! request goes straight from the client's connection to the endpoint's, and the response back.
//! Clients cannot tell the two paths apart. Failures are rendered by the full path
//! ([`RequestPipeline`]).

use std::{
    panic::AssertUnwindSafe,
    pin::pin,
    time::{Duration, Instant},
};

use futures::FutureExt as _;
use http::{
    HeaderValue, StatusCode, Version,
    header::{HOST, UPGRADE},
};
use tidegate_edge_core::{clock::now_ms, plan::CompiledPlan};
use tidegate_edge_transport::{
    body::Body,
    message::{Request, RequestParts, Response},
    server::{ConnectionInfo, Reply},
    upstream::{UpstreamVersion, upstream_target},
};
use tidegate_policy::{Failure, Headers};

use super::{
    Gateway,
    call::apply_endpoint_headers,
    client::{CLIENT_IDENTIFIER, combined},
    failures::{self, invalid_uri, no_endpoint, request_timeout},
    gateway::{Arrival, client_closed_request, status},
    pipeline::RequestPipeline,
    timeout::with_timeout,
    transaction_ids::TransactionIds,
    worker_snapshot::{Route, WorkerSnapshot},
};
use crate::{
    forwarded_headers::{filter_trailers, remove_shadowing},
    metrics::ApiCounters,
    routing::path_info,
};

/// A request on the fast path. Dropping it before the response counts as a client disconnect.
pub(super) struct FastPath<'a> {
    gateway: &'a Gateway,
    route: &'a Route<'a>,
    plan: &'a CompiledPlan,
    counters: &'a ApiCounters,
    started: Instant,
    has_responded: bool,
}

/// Correlation headers, derived from the request and set on every response.
struct CorrelationHeaders {
    ids: TransactionIds,
    client_identifier: HeaderValue,
}

impl<'a> FastPath<'a> {
    /// Takes the fast path if no flow, rule, log or trace of the API, the organisation or the edge needs
    /// the request.
    pub(super) fn begin(
        gateway: &'a Gateway,
        snapshot: &'a WorkerSnapshot,
        route: &'a Route<'a>,
        request: &RequestParts,
        connection: &ConnectionInfo,
    ) -> Option<Self> {
        let tls = connection.tls.as_ref();
        let is_restricted = tls.is_some_and(|tls| tls.shared.is_restricted);
        let plan = route
            .served
            .api
            .passthrough_plan()
            .filter(|_| !is_restricted)?;
        let is_observed = gateway.access_log.is_some() || !route.snapshot.platform().is_empty();
        let is_traced = gateway.tracing(&route.served.api).is_some();
        let sends_forwarded = !gateway.context.settings.forwarding.fields.is_empty();
        // Look-alike header names are checked on the full path.
        if is_observed
            || is_traced
            || sends_forwarded
            || request.has_unusual_names
            || request.headers.find(&UPGRADE).is_some()
        {
            return None;
        }
        Some(Self {
            gateway,
            route,
            plan,
            counters: snapshot.counters(route, &gateway.metrics),
            started: Instant::now(),
            has_responded: false,
        })
    }

    /// Forwards the request and returns the response.
    pub(super) async fn run(mut self, request: Request, connection: &ConnectionInfo) -> Reply {
        let Request { mut parts, body } = request;
        let correlation = self.correlate(&mut parts.headers, connection);
        let host = parts.headers.take_shared(&HOST);
        let result = {
            let forwarding_call = pin!(self.forward(&mut parts, &correlation, body));
            AssertUnwindSafe(forwarding_call).catch_unwind().await
        };
        let failure = match result {
            Ok(Ok((response, elapsed))) => {
                self.count(response.status, elapsed);
                return Reply::Response(response);
            }
            Ok(Err(failure)) => Some(failure),
            Err(_panic) => None,
        };
        if let Some(host) = host.and_then(|host| HeaderValue::from_maybe_shared(host).ok()) {
            parts.headers.set(HOST, host);
        }
        // Boxed to keep every exchange's future small.
        Box::pin(self.fail(parts, correlation, failure, connection)).await
    }

    fn correlate(&self, headers: &mut Headers, connection: &ConnectionInfo) -> CorrelationHeaders {
        let ids = TransactionIds::of(headers, &self.gateway.ids);
        let address = self.gateway.client(headers, connection.remote.ip());
        let mut clients = self.gateway.clients.borrow_mut();
        let anonymous = clients.get(address).identifier.clone();
        let supplied = headers.find_value(&CLIENT_IDENTIFIER);
        CorrelationHeaders {
            client_identifier: combined(supplied, anonymous, Some(&ids.transaction)),
            ids,
        }
    }

    /// Calls the endpoint; returns its response with the time it took.
    async fn forward(
        &self,
        parts: &mut RequestParts,
        correlation: &CorrelationHeaders,
        body: Body,
    ) -> Result<(Box<Response>, Duration), Box<Failure>> {
        let gateway = self.gateway;
        let endpoints = &self.route.served.api.endpoints;
        let endpoint = gateway.random(|random| endpoints.next(random));
        let endpoint = endpoint.ok_or_else(no_endpoint)?;
        let path = path_info(self.route.context_path, parts.uri.path());
        let target = upstream_target(&endpoint.path, path, parts.raw_query());
        (parts.uri, parts.raw_target) = target.ok_or_else(invalid_uri)?;
        parts.version = Version::HTTP_11;
        correlation.ids.write(&mut parts.headers);
        apply_endpoint_headers(&mut parts.headers, &endpoint);
        if !endpoint.headers.is_empty() {
            remove_shadowing(&mut parts.headers, &[]);
        }
        let version = endpoint.target.options().version;
        let body = filter_trailers(body, &parts.headers, version);
        // HTTP/2 consumes the head, but rendering a failure may need it.
        let is_consumed = version == UpstreamVersion::Http2;
        let saved = is_consumed.then(|| parts.clone());
        let sent = {
            let sending = pin!(gateway.pools.send_parts(&endpoint.target, parts, body));
            with_timeout(gateway.context.settings.request_timeout, sending).await
        };
        let elapsed = self.started.elapsed();
        let reply = match sent {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(error)) => {
                gateway.metrics.upstream_failed(&error);
                Err(failures::failure(error, None))
            }
            Err(_elapsed) => Err(request_timeout()),
        };
        let status = reply.as_ref().ok().map(|reply| reply.response.status);
        let worker = gateway.metrics.number();
        endpoint.traffic.count(worker, status, elapsed);
        if reply.is_err()
            && let Some(saved) = saved
        {
            *parts = saved;
        }
        let mut response = reply?.response;
        let headers = &mut response.headers;
        let forwarding = &gateway.context.settings.forwarding;
        correlation
            .ids
            .write_response(headers, forwarding.endpoint_ids);
        headers.put(&CLIENT_IDENTIFIER, &correlation.client_identifier);
        Ok((response, elapsed))
    }

    /// Renders a failure for the client; `None` means a panic.
    async fn fail(
        &mut self,
        parts: Box<RequestParts>,
        correlation: CorrelationHeaders,
        failure: Option<Box<Failure>>,
        connection: &ConnectionInfo,
    ) -> Reply {
        let request = Request {
            parts,
            body: Body::Empty,
        };
        let arrival = Arrival {
            instant: self.started,
            timestamp_ms: now_ms(),
        };
        let mut pipeline =
            RequestPipeline::begin(self.gateway, self.route, request, connection, arrival);
        pipeline.ids = correlation.ids;
        pipeline.client_identifier = Some(correlation.client_identifier);
        match failure {
            Some(failure) => pipeline.fail(failure, &self.gateway.context.services).await,
            None => pipeline.handle_panic(),
        }
        let mut reply = pipeline.finish();
        self.count(status(&reply), self.started.elapsed());
        pipeline.report_grpc_failure(&mut reply);
        reply
    }

    fn count(&mut self, status: StatusCode, elapsed: Duration) {
        self.has_responded = true;
        let metrics = &self.gateway.metrics;
        metrics.record_response(self.counters, status, elapsed);
        self.plan
            .traffic
            .count(metrics.number(), Some(status), elapsed);
    }
}

impl Drop for FastPath<'_> {
    fn drop(&mut self) {
        if !self.has_responded {
            self.count(client_closed_request(), self.started.elapsed());
        }
    }
}
