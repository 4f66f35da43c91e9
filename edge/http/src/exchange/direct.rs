//! The short way through an API that only passes requests on.
//!
//! An exchange is what policies, conditions and records look at. Where there are none nobody would, so none is made: the
//! request goes from its connection to the endpoint's, and the response back. A client cannot tell which way its request
//! took. What fails is told by the long way ([`Life`]), which knows how.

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
    server::{ConnectionFacts, Reply},
    upstream::{UpstreamVersion, upstream_target},
};
use tidegate_policy::{Failure, Headers};

use super::{
    Gateway,
    call::{self, for_endpoint, no_endpoint, request_timeout, unwritable_uri},
    client::{CLIENT_IDENTIFIER, combined},
    forwarded::TransactionIds,
    gateway::{Arrival, client_closed_request, status},
    life::Life,
    timeout::within,
    worker_snapshot::{Route, WorkerSnapshot},
};
use crate::{
    forwarding::{filter_trailers, remove_shadowing},
    metrics::ApiCounters,
    routing::path_info,
};

/// A request on the short way. Dropped without an answer, it counts as one whose client has left.
pub(super) struct Passage<'a> {
    gateway: &'a Gateway,
    route: &'a Route<'a>,
    plan: &'a CompiledPlan,
    counters: &'a ApiCounters,
    begun: Instant,
    is_answered: bool,
}

/// What the client's fields say, and every answer says again.
struct Marks {
    ids: TransactionIds,
    client_identifier: HeaderValue,
}

impl<'a> Passage<'a> {
    /// Begins if nothing wants to see the request: no flow, rule or log of the API, the organisation or the edge.
    pub(super) fn begin(
        gateway: &'a Gateway,
        snapshot: &'a WorkerSnapshot,
        route: &'a Route<'a>,
        request: &RequestParts,
        connection: &ConnectionFacts,
    ) -> Option<Self> {
        let tls = connection.tls.as_ref();
        let is_restricted = tls.is_some_and(|tls| tls.shared.is_restricted);
        let plan = route.served.api.plain_plan().filter(|_| !is_restricted)?;
        let is_watched = gateway.access_log.is_some() || !route.snapshot.platform().is_empty();
        let is_told = !gateway.context.settings.forwarding.fields.is_empty();
        // Look-alike header names are checked on the full path.
        if is_watched
            || is_told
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
            begun: Instant::now(),
            is_answered: false,
        })
    }

    /// Passes the request on and answers it.
    pub(super) async fn run(mut self, request: Request, connection: &ConnectionFacts) -> Reply {
        let Request { mut parts, body } = request;
        let marks = self.mark(&mut parts.headers, connection);
        let host = parts.headers.take_shared(&HOST);
        let answered = {
            let passing = pin!(self.pass(&mut parts, &marks, body));
            AssertUnwindSafe(passing).catch_unwind().await
        };
        let failure = match answered {
            Ok(Ok((response, took))) => {
                self.count(response.status, took);
                return Reply::Response(response);
            }
            Ok(Err(failure)) => Some(failure),
            Err(_panic) => None,
        };
        if let Some(host) = host.and_then(|host| HeaderValue::from_maybe_shared(host).ok()) {
            parts.headers.set(HOST, host);
        }
        // Boxed: its room would otherwise be part of every exchange.
        Box::pin(self.fail(parts, marks, failure, connection)).await
    }

    fn mark(&self, headers: &mut Headers, connection: &ConnectionFacts) -> Marks {
        let ids = TransactionIds::of(headers, &self.gateway.ids);
        let address = self.gateway.client(headers, connection.remote.ip());
        let mut clients = self.gateway.clients.borrow_mut();
        let anonymous = clients.of_address(address).identifier.clone();
        let given = headers.find_value(&CLIENT_IDENTIFIER);
        Marks {
            client_identifier: combined(given, anonymous, &ids.transaction),
            ids,
        }
    }

    /// Calls the endpoint; returns its response with the time it took.
    async fn pass(
        &self,
        parts: &mut RequestParts,
        marks: &Marks,
        body: Body,
    ) -> Result<(Box<Response>, Duration), Box<Failure>> {
        let gateway = self.gateway;
        let endpoints = &self.route.served.api.endpoints;
        let endpoint = gateway.random(|random| endpoints.next(random));
        let endpoint = endpoint.ok_or_else(no_endpoint)?;
        let path = path_info(self.route.context_path, parts.uri.path());
        let target = upstream_target(&endpoint.path, path, parts.raw_query());
        (parts.uri, parts.raw_target) = target.ok_or_else(unwritable_uri)?;
        parts.version = Version::HTTP_11;
        marks.ids.write(&mut parts.headers);
        for_endpoint(&mut parts.headers, &endpoint);
        if !endpoint.headers.is_empty() {
            remove_shadowing(&mut parts.headers, &[]);
        }
        let version = endpoint.target.options().version;
        let body = filter_trailers(body, &parts.headers, version);
        // HTTP/2 takes the head along, but what fails may have to look at it.
        let is_taken = version == UpstreamVersion::Http2;
        let kept = is_taken.then(|| parts.clone());
        let sent = {
            let sending = pin!(gateway.pools.send_parts(&endpoint.target, parts, body));
            within(gateway.context.settings.request_timeout, sending).await
        };
        let took = self.begun.elapsed();
        let reply = match sent {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(error)) => {
                gateway.metrics.upstream_failed(&error);
                Err(call::failure(error, None))
            }
            Err(_elapsed) => Err(request_timeout()),
        };
        let status = reply.as_ref().ok().map(|reply| reply.response.status);
        let worker = gateway.metrics.number();
        endpoint.traffic.count(worker, status, took);
        if reply.is_err()
            && let Some(kept) = kept
        {
            *parts = kept;
        }
        let mut response = reply?.response;
        let headers = &mut response.headers;
        let forwarding = &gateway.context.settings.forwarding;
        marks.ids.answer(headers, forwarding.endpoint_ids);
        headers.put(&CLIENT_IDENTIFIER, &marks.client_identifier);
        Ok((response, took))
    }

    /// Tells the client of a failure; without one, code has panicked.
    async fn fail(
        &mut self,
        parts: Box<RequestParts>,
        marks: Marks,
        failure: Option<Box<Failure>>,
        connection: &ConnectionFacts,
    ) -> Reply {
        let request = Request {
            parts,
            body: Body::Empty,
        };
        let arrival = Arrival {
            instant: self.begun,
            timestamp_ms: now_ms(),
        };
        let mut life = Life::begin(self.gateway, self.route, request, connection, arrival);
        life.ids = marks.ids;
        life.client_identifier = Some(marks.client_identifier);
        match failure {
            Some(failure) => life.fail(failure, &self.gateway.context.services).await,
            None => life.abandon(),
        }
        let mut reply = life.finish();
        self.count(status(&reply), self.begun.elapsed());
        life.report_grpc_failure(&mut reply);
        reply
    }

    fn count(&mut self, status: StatusCode, took: Duration) {
        self.is_answered = true;
        let metrics = &self.gateway.metrics;
        metrics.answered(self.counters, status, took);
        self.plan
            .traffic
            .count(metrics.number(), Some(status), took);
    }
}

impl Drop for Passage<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            self.count(client_closed_request(), self.begun.elapsed());
        }
    }
}
