//! The server span of a request, and the client spans of its endpoint calls.

use std::{rc::Rc, sync::Arc};

use http::{HeaderName, StatusCode, header::USER_AGENT};
use tidegate_edge_core::outcome::Outcome;

use tidegate_edge_core::{
    redactor::Redactor,
    spans::{ApiTracing, ClientRequest, SpanScope, client_span, method_name, protocol_version},
};
use tidegate_edge_transport::{
    message::RequestParts, server::ConnectionInfo, upstream::UpstreamTarget,
};
use tidegate_policy::{Exchange, Failure, Headers, Services, header_text};
use tidegate_tracer::{BAGGAGE, KeyValue, Parent, Span, SpanContext, SpanKind, Tracer, text};

use crate::exchange::{failures::client_closed_request, outcome::Class, worker::Context};

/// The trace of a request to an API that opts in.
#[derive(Debug)]
pub(in crate::exchange) struct RequestSpans {
    pub(super) server: Span,
    /// `None` if the trace is not sampled: its context is then only passed on.
    pub(super) scope: Option<Rc<SpanScope>>,
    /// The longest path of a flow that ran.
    pub(super) flow_path: Option<Arc<str>>,
    attempts: i64,
}

impl RequestSpans {
    /// Starts the server span, as a child of the client's if it sent a valid context.
    pub(in crate::exchange) fn start(
        tracer: &Tracer,
        tracing: &ApiTracing,
        exchange: &mut Exchange,
        connection: &ConnectionInfo,
        context: &Context,
        services: &Services,
    ) -> Box<Self> {
        let request = &mut exchange.request;
        let extracted = tracer
            .propagation()
            .extract(&|name| joined(&request.headers, name));
        if extracted.has_invalid_baggage {
            request.headers.discard(&BAGGAGE);
        }
        let (name, _) = method_name(&request.method);
        let server = match &extracted.caller {
            None => tracer.start(name, SpanKind::Server),
            Some(caller) => {
                let trusted = context.settings.trusted_tracing_clients.as_ref();
                let is_trusted = trusted.is_none_or(|trusted| {
                    !request.is_client_unknown && trusted.contains(request.remote_address)
                });
                tracer.resume(name, SpanKind::Server, caller, is_trusted)
            }
        };
        let scope = server.is_recording().then(|| {
            Rc::new(SpanScope {
                is_verbose: tracing.is_verbose,
                redactor: Redactor::of(request, tracing),
                http: Rc::clone(&services.http),
            })
        });
        let mut spans = Box::new(Self {
            server,
            scope,
            flow_path: None,
            attempts: 0,
        });
        spans.describe_request(exchange, connection);
        spans
    }

    pub(in crate::exchange) fn context(&self) -> &SpanContext {
        self.server.context()
    }

    /// Returns what the spans of its messages need.
    pub(in crate::exchange) fn for_messages(&self) -> (Parent, Option<Rc<SpanScope>>) {
        (self.server.as_parent().clone(), self.scope.clone())
    }

    /// Writes the trace context into a request for an endpoint, and returns the span of this attempt if it is sampled.
    pub(in crate::exchange) fn attempt(
        &mut self,
        endpoint: &str,
        target: &UpstreamTarget,
        parts: &mut RequestParts,
    ) -> Option<Span> {
        let span = self.scope.as_ref().map(|scope| {
            let options = target.options();
            let request = ClientRequest {
                method: &parts.method,
                is_secure: options.tls.is_some(),
                host: &options.host,
                port: options.port,
                target: &parts.uri,
            };
            let mut span = client_span(self.server.as_parent(), request, &scope.redactor);
            span.set(text("tidegate.endpoint.name", endpoint));
            span.extend(
                (self.attempts > 0)
                    .then(|| KeyValue::new("http.request.resend_count", self.attempts)),
            );
            span
        });
        self.attempts += 1;
        let (propagation, headers) = (self.server.propagation(), &mut parts.headers);
        propagation.fields().for_each(|name| headers.discard(name));
        let context = span.as_ref().unwrap_or(&self.server).context();
        propagation.inject(context, &mut |name, value| headers.set(name, value));
        span
    }

    /// Adds what is known with the response head, and returns the server span if it is sampled.
    pub(in crate::exchange) fn complete(
        self,
        exchange: &Exchange,
        status: StatusCode,
        failure: Option<&Failure>,
        class: Class,
    ) -> Option<Span> {
        let mut span = Some(self.server).filter(Span::is_recording)?;
        let mapped = exchange
            .attributes
            .get_platform("mapped-path")
            .and_then(|path| path.as_text());
        let route = route(
            exchange.request.path.context_path(),
            mapped.or(self.flow_path.as_deref()),
        );
        span.rename(format!(
            "{} {route}",
            method_name(&exchange.request.method).0
        ));
        span.set(KeyValue::new("http.route", route));
        span.extend(
            exchange
                .plan
                .iter()
                .map(|plan| text("tidegate.plan.id", &plan.id)),
        );
        span.extend(
            exchange
                .subscription
                .iter()
                .map(|known| text("tidegate.application.id", &known.application)),
        );
        let key = failure.and_then(|failure| failure.key.as_deref());
        span.extend(key.map(|key| text("tidegate.error.key", key)));
        // A client that has left got no status.
        if status != client_closed_request() {
            span.set(KeyValue::new(
                "http.response.status_code",
                i64::from(status.as_u16()),
            ));
        }
        if status.is_server_error() {
            span.fail(status.as_str());
        } else if class.outcome == Outcome::Failed {
            span.fail(key.or(class.error_key).unwrap_or(class.outcome.as_str()));
        }
        Some(span)
    }

    fn describe_request(&mut self, exchange: &Exchange, connection: &ConnectionInfo) {
        let (Some(scope), request) = (&self.scope, &exchange.request) else {
            return;
        };
        let span = &mut self.server;
        span.set_api(&exchange.api.id);
        span.extend([
            KeyValue::new("http.request.method", method_name(&request.method).1),
            KeyValue::new("url.scheme", request.scheme),
            text("url.path", &scope.redactor.text(request.path.raw())),
            protocol_version(request.version),
            KeyValue::new("client.address", request.remote_address.to_string()),
            text("tidegate.api.name", &exchange.api.name),
            text("tidegate.request.id", &request.id),
        ]);
        let peer = Some(connection.remote.ip()).filter(|peer| *peer != request.remote_address);
        span.extend(peer.map(|peer| KeyValue::new("network.peer.address", peer.to_string())));
        span.extend(
            request
                .query
                .to_text()
                .map(|query| text("url.query", &scope.redactor.query(&query))),
        );
        if let Some(authority) = &request.authority {
            let port =
                authority
                    .port_u16()
                    .unwrap_or(if connection.tls.is_some() { 443 } else { 80 });
            span.extend([
                text("server.address", authority.host()),
                KeyValue::new("server.port", i64::from(port)),
            ]);
        }
        span.extend(
            request
                .headers
                .find_text(&USER_AGENT)
                .map(|agent| text("user_agent.original", agent)),
        );
    }
}

fn joined(headers: &Headers, name: &HeaderName) -> Option<String> {
    let mut values = headers.find_all(name).map(header_text);
    let first = values.next()?.into_owned();
    Some(values.fold(first, |joined, value| joined + "," + &value))
}

/// Joins the context path and a template under it. Both come from the definition, never from the request.
fn route(context_path: &str, template: Option<&str>) -> String {
    match (
        context_path.trim_end_matches('/'),
        template.unwrap_or_default().trim_matches('/'),
    ) {
        ("", "") => "/".to_owned(),
        (context_path, "") => context_path.to_owned(),
        (context_path, template) => format!("{context_path}/{template}"),
    }
}
