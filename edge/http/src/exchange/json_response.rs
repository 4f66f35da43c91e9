//! Builds and inspects the responses of protocols that speak JSON.

use http::{
    HeaderValue, StatusCode,
    header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE},
};
use serde_json::Value;
use tidegate_edge_transport::body::Body;
use tidegate_policy::{Exchange, Failure, Headers, Response};

use super::{call::Transfer, failures::Interruption};
use crate::coding;

pub(super) const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// Returns what a client may read about a failure.
pub(super) fn message_of(failure: &Failure) -> &str {
    failure
        .message
        .as_deref()
        .or(failure.status.canonical_reason())
        .unwrap_or("Error")
}

/// Ends a request with 200 and a body, or with 202 and none.
pub(super) fn respond(body: Option<&Value>) -> Interruption {
    Interruption::Responded(Box::new(Response {
        status: body.map_or(StatusCode::ACCEPTED, |_| StatusCode::OK),
        headers: body.map(|_| (CONTENT_TYPE, JSON)).into_iter().collect(),
        body: body.map(Value::to_string).unwrap_or_default().into(),
    }))
}

/// Returns the media type in lower case, without parameters.
pub(super) fn media_type(headers: &Headers) -> String {
    let content_type = headers.find_text(&CONTENT_TYPE).unwrap_or_default();
    content_type
        .split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
}

/// Returns whether a body is a stream of events that can be read as it passes.
pub(super) fn is_event_stream(headers: &Headers) -> bool {
    media_type(headers) == "text/event-stream" && !coding::is_encoded(headers)
}

/// Replaces the body of the response by a JSON text.
pub(super) fn set_json(exchange: &mut Exchange, transfer: &mut Transfer<'_>, text: String) {
    let headers = &mut exchange.response.headers;
    headers.discard(&CONTENT_LENGTH);
    headers.discard(&CONTENT_ENCODING);
    headers.set(CONTENT_TYPE, JSON);
    transfer.replace_body(exchange, Body::full(text));
}

/// Returns the failure of the request, unless a response template has rendered it.
pub(super) fn untemplated_failure<'t>(
    exchange: &Exchange,
    transfer: &'t Transfer<'_>,
) -> Option<&'t Failure> {
    let (failure, api) = (transfer.error.as_deref(), &transfer.route.served.api);
    failure.filter(|failure| !api.templates.renders(failure, &exchange.request.headers))
}
