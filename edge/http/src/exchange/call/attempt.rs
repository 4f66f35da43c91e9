//! One call to one endpoint.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use http::header::{ACCEPT_ENCODING, HeaderValue, SET_COOKIE};
use tidegate_edge_core::spans::finish_client_span;
use tidegate_edge_transport::{
    body::Body,
    message::{RequestParts, Response},
    time_limit::TimeLimit,
    upstream::{UpstreamError, UpstreamReply},
};
use tidegate_policy::{Exchange, ExchangeResponse, Failure, RequestStream as _};

use super::{
    body_limit::limited,
    ejection::AwaitedCall,
    redirect::SentRequest,
    request_head::{build_head, sign_head},
    transfer::{EndpointCall, ResponseReader, Transfer},
};
use crate::{
    endpoint::{Destination, RuledGroup},
    exchange::{
        HttpWorker,
        failures::{connection_error, no_endpoint, upstream_failure},
        location::{ClientUrl, has_destination, map_destination},
        outcome::Class,
    },
    forwarded_headers::{Hop, filter_trailers, remove_shadowing},
    metrics::upstream_error_kind,
};

/// Why an attempt got no response.
pub(in crate::exchange) enum AttemptError {
    /// No endpoint is available, or none has the requested name.
    NoEndpoint,
    /// The request itself cannot be sent anywhere.
    Request(Box<Failure>),
    /// The endpoint did not respond.
    Upstream(UpstreamError),
    /// The endpoint responded with a redirect, whose target did not respond.
    Redirect(UpstreamError),
    /// The endpoint did not respond to a request whose client had stopped sending.
    Stalled(UpstreamError),
    /// No response head came within the time of one attempt.
    Slow(TimeLimit),
}

impl AttemptError {
    pub(in crate::exchange) fn into_failure(self, exchange: &Exchange) -> Box<Failure> {
        match self {
            AttemptError::NoEndpoint => no_endpoint(),
            AttemptError::Request(failure) => failure,
            AttemptError::Upstream(error)
            | AttemptError::Redirect(error)
            | AttemptError::Stalled(error) => {
                upstream_failure(&error, exchange.request.body_limit.as_deref())
            }
            AttemptError::Slow(limit) => Box::new(connection_error().with_cause(limit)),
        }
    }

    /// Whether an endpoint may have acted on the request.
    pub(in crate::exchange) fn may_be_processed(&self) -> bool {
        match self {
            Self::NoEndpoint | Self::Request(_) => false,
            Self::Upstream(error) => !error.is_connect_failure(),
            Self::Redirect(_) | Self::Stalled(_) | Self::Slow(_) => true,
        }
    }

    /// False for a fault of the client or a limit of the edge, which must neither eject an endpoint nor open a circuit.
    pub(super) fn is_endpoint_fault(&self) -> bool {
        use UpstreamError::{Request, RequestBody, Shed};
        !matches!(
            self,
            Self::Request(_)
                | Self::Stalled(_)
                | Self::Upstream(Request(_) | RequestBody(_) | Shed(_))
        )
    }
}

impl From<Box<Failure>> for AttemptError {
    fn from(failure: Box<Failure>) -> Self {
        Self::Request(failure)
    }
}

#[inline]
pub(super) fn next_destination<'s>(
    exchange: &Exchange,
    transfer: &mut Transfer<'s>,
) -> Option<Destination<'s>> {
    let balancing = &mut transfer.balancing;
    // Recorded only now, so that a request with one attempt allocates nothing.
    if let Some(last) = &transfer.called
        && last.destination.group.is_none()
    {
        balancing.tried.push(Arc::clone(&last.destination.endpoint));
    }
    balancing.next(exchange, transfer.worker, &transfer.route.backend.endpoints)
}

/// Calls an endpoint, with `token` as its `Authorization`, and leaves its response in the exchange. `follow` may wrap the body.
pub(super) async fn attempt_at<'s>(
    destination: Destination<'s>,
    token: Option<HeaderValue>,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    follow: impl FnOnce(&mut ExchangeResponse, &mut Body),
) -> Result<(), AttemptError> {
    let (worker, backend) = (transfer.worker, transfer.route.backend);
    let (target, group) = (destination.target(), destination.group);
    let endpoint = destination.endpoint.clone();
    let mut parts = build_head(exchange, &destination, token)?;
    adapt_headers(&mut parts, exchange, transfer, &destination);
    complete_head(&mut parts, exchange, transfer);
    sign_head(&mut parts, exchange, &destination)?;
    let spans = transfer.spans.as_deref_mut();
    let span = spans.and_then(|spans| spans.attempt(&endpoint.name, target, &mut parts));
    let body = start_body(&parts, exchange, transfer, &destination)?;
    let in_flight = group.and_then(|group| {
        transfer.balancing.tried.push(Arc::clone(&endpoint));
        group.begin(&endpoint)
    });
    let path = worker.has_records.then(|| parts.uri.path().to_owned());
    let started = Instant::now();
    let sent_head = SentRequest::save(&endpoint, target, &exchange.request, &parts);
    transfer.delivered_calls = transfer.delivered_calls.saturating_add(1);
    let sending = worker.pools.send_parts(target, &mut parts, body);
    let sent = match &backend.failover {
        None => Ok(sending.await),
        Some(failover) => within(failover.slow_call, transfer, Box::pin(sending)).await,
    };
    let duration = started.elapsed();
    count_call(worker, &destination, sent.as_ref().ok(), duration);
    if let Some(span) = span {
        let result = sent.as_ref().map_or(Err("timeout"), |sent| {
            sent.as_ref().map_err(upstream_error_kind)
        });
        finish_client_span(span, result.map(|reply| reply.response.status));
    }
    transfer.called = Some(EndpointCall {
        destination,
        path,
        duration,
    });
    let mut reply = match sent {
        Ok(Ok(reply)) => reply,
        Ok(Err(error)) => return Err(fail(AttemptError::Upstream(error), transfer)),
        Err(limit) => return Err(fail(AttemptError::Slow(limit), transfer)),
    };
    let head = || Class::of_response(reply.response.status, &reply.response.headers);
    let open = transfer
        .awaited
        .take()
        .and_then(|call| call.respond(head()));
    if let Some(sent) = sent_head {
        let followed = Box::pin(sent.follow(reply, worker, &endpoint));
        reply = followed.await.map_err(AttemptError::Redirect)?;
    }
    for cookie in group.map_or_else(Vec::new, |group| group.cookies(&endpoint, exchange)) {
        reply.response.headers.append(SET_COOKIE, cookie);
    }
    if let Some(in_flight) = in_flight {
        in_flight.until_end_of(&mut reply);
    }
    store_reply(reply, exchange, transfer);
    follow(&mut exchange.response, &mut transfer.response_body);
    if let Some(call) = open {
        transfer.on_body_end(move |class| call.end(class));
    }
    Ok(())
}

/// Updates the endpoint's reachability and traffic. `result` is `None` if the call was given up.
#[inline]
fn count_call(
    worker: &HttpWorker,
    destination: &Destination<'_>,
    result: Option<&Result<UpstreamReply, UpstreamError>>,
    duration: Duration,
) {
    let endpoint = &destination.endpoint;
    if let (Some(result), None) = (result, &destination.target_override) {
        endpoint.reachability.record(result.as_ref().err());
    }
    let reply = result.and_then(|result| result.as_ref().ok());
    let status = reply.map(|reply| reply.response.status);
    let number = worker.metrics.number();
    endpoint.traffic.count(number, status, duration);
}

/// Maps `Destination` to the endpoint, and offers it no coding that would hide the response from a reader.
#[inline]
fn adapt_headers(
    parts: &mut RequestParts,
    exchange: &Exchange,
    transfer: &Transfer<'_>,
    destination: &Destination<'_>,
) {
    let (route, endpoint) = (transfer.route, &destination.endpoint);
    // The rule of a route passes requests unchanged, and has no endpoints of the API.
    if has_destination(&parts.method)
        && destination.path.is_none()
        && std::ptr::eq(route.backend, &raw const route.served.api.backend)
    {
        let client = ClientUrl::of(&exchange.request);
        map_destination(&mut parts.headers, route, endpoint, &client);
    }
    let is_logged = || {
        transfer
            .capture
            .as_ref()
            .is_some_and(|capture| capture.has_payloads())
    };
    if endpoint.propagated.accept_encoding
        && (transfer.response_reader != ResponseReader::Client || is_logged())
    {
        parts.headers.discard(&ACCEPT_ENCODING);
    }
}

#[inline]
pub(super) fn complete_head(
    parts: &mut RequestParts,
    exchange: &Exchange,
    transfer: &Transfer<'_>,
) {
    let forwarding = &transfer.worker.context.settings.forwarding;
    forwarding.add_headers(
        Hop::of(&exchange.request, transfer.peer),
        &mut parts.headers,
    );
    if transfer.response_reader == ResponseReader::Protocol {
        // Without the header, an endpoint may choose any coding.
        parts
            .headers
            .set(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
    }
    remove_shadowing(&mut parts.headers, &exchange.request.unusual_names);
    parts.interim = transfer.interim.clone();
    parts.read_timeout = transfer.read_timeout;
}

/// Returns the body of an attempt. From here on, the attempt counts towards an ejection.
#[inline]
fn start_body(
    parts: &RequestParts,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
    destination: &Destination<'_>,
) -> Result<Body, Box<Failure>> {
    let ejector = destination.group.and_then(RuledGroup::ejector);
    if ejector.is_some() {
        // Its progress tells a slow client from an endpoint that hangs.
        transfer.record_request(exchange, 0);
    }
    let request = &mut exchange.request;
    request.content.compact(&transfer.services.shares);
    let lost = || connection_error().with_cause("the request's stream cannot be repeated");
    let body = match (request.content.bytes(), &transfer.recorded) {
        (Some(content), _) => Body::full(content.clone()),
        (None, Some(recorded)) => recorded.restart().ok_or_else(lost)?,
        (None, None) => limited(
            std::mem::take(&mut transfer.request_body),
            request.body_limit.as_deref(),
        ),
    };
    if let Some(ejector) = ejector {
        let upload = transfer.recorded.clone();
        transfer.awaited = Some(AwaitedCall::begin(ejector, &destination.endpoint, upload));
    }
    let rules = request.trailer_rules.as_deref();
    let body = filter_trailers(
        body,
        &parts.headers,
        rules,
        destination.target().options().version,
    );
    let Some(capture) = &mut transfer.capture else {
        return Ok(body);
    };
    let path = capture.logged_uri(&parts.uri);
    Ok(capture.endpoint_request(&parts.method, path, &parts.headers, body))
}

/// Gives up `sending` when the endpoint has taken `limit`. The time in which an upload waits for its client counts only
/// under the timeout of a rule.
async fn within<F: Future + Unpin>(
    limit: TimeLimit,
    transfer: &Transfer<'_>,
    mut sending: F,
) -> Result<F::Output, TimeLimit> {
    let mut left = limit.time;
    loop {
        if let Ok(sent) = tokio::time::timeout(left, &mut sending).await {
            return Ok(sent);
        }
        let is_of_rule = transfer.route.backend.response_limits.attempt().is_some();
        let upload = transfer
            .recorded
            .as_ref()
            .filter(|_| !is_of_rule)
            .ok_or(limit)?;
        left = limit
            .time
            .checked_sub(upload.endpoint_wait())
            .ok_or(limit)?;
    }
}

/// Records an attempt without a response.
fn fail(error: AttemptError, transfer: &mut Transfer<'_>) -> AttemptError {
    if let AttemptError::Upstream(error) = &error {
        transfer.worker.metrics.upstream_failed(error);
    }
    let error = match (error, &transfer.recorded) {
        (AttemptError::Upstream(error), Some(upload)) if upload.is_stalled() => {
            AttemptError::Stalled(error)
        }
        (error, _) => error,
    };
    transfer.delivered_calls -= u8::from(!error.may_be_processed());
    // A client that leaves with its request open fails the upload. Dropping that call counts it as abandoned.
    let is_abandoned = transfer
        .recorded
        .as_ref()
        .is_some_and(|upload| upload.has_failed.get());
    if let Some(call) = transfer.awaited.take().filter(|_| !is_abandoned) {
        call.fail(error.is_endpoint_fault());
    }
    error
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
