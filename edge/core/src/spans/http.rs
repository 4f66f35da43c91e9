//! Spans of outgoing HTTP requests, by the semantic conventions.

use http::{Method, StatusCode, Uri, Version};
use tidegate_tracer::{KeyValue, Parent, Span, SpanKind, text};

use crate::redactor::Redactor;

/// An outgoing request.
#[derive(Clone, Copy, Debug)]
pub struct ClientRequest<'a> {
    /// Its method.
    pub method: &'a Method,
    /// Whether it uses TLS.
    pub is_secure: bool,
    /// The server's name or address.
    pub host: &'a str,
    /// The server's port.
    pub port: u16,
    /// Its path and query.
    pub target: &'a Uri,
}

/// Returns the name of a span for a method, and its `http.request.method`. Clients must not choose either freely.
#[must_use]
pub fn method_name(method: &Method) -> (&'static str, &'static str) {
    const KNOWN: [&str; 10] = [
        "GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS", "CONNECT", "TRACE", "QUERY",
    ];
    let known = KNOWN.into_iter().find(|known| *known == method.as_str());
    (known.unwrap_or("HTTP"), known.unwrap_or("_OTHER"))
}

/// Returns `network.protocol.version`.
#[must_use]
pub fn protocol_version(version: Version) -> KeyValue {
    let version = match version {
        Version::HTTP_10 => "1.0",
        Version::HTTP_2 => "2",
        _ => "1.1",
    };
    KeyValue::new("network.protocol.version", version)
}

/// Starts the span of one attempt to send a request.
#[must_use]
pub fn client_span(parent: &Parent, request: ClientRequest<'_>, redactor: &Redactor) -> Span {
    let ClientRequest {
        host, port, target, ..
    } = request;
    let (name, method) = method_name(request.method);
    let mut span = parent.child(name, SpanKind::Client);
    let scheme = if request.is_secure { "https" } else { "http" };
    let (open, close) = if host.contains(':') {
        ("[", "]")
    } else {
        ("", "")
    };
    let mut url = format!("{scheme}://{open}{host}{close}:{port}{}", target.path());
    if let Some(query) = target.query() {
        url = format!("{url}?{}", redactor.query(query));
    }
    span.extend([
        KeyValue::new("http.request.method", method),
        text("server.address", &redactor.text(host)),
        KeyValue::new("server.port", i64::from(port)),
        text("url.full", &redactor.text(&url)),
    ]);
    span
}

/// Ends a client span with the status of the response, or with the kind of error.
pub fn finish_client_span(mut span: Span, result: Result<StatusCode, &str>) {
    match result {
        Ok(status) => {
            span.set(KeyValue::new(
                "http.response.status_code",
                i64::from(status.as_u16()),
            ));
            if status.is_client_error() || status.is_server_error() {
                span.fail(status.as_str());
            }
        }
        Err(error_type) => span.fail(error_type),
    }
}
