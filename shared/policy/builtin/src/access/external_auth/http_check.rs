//! The check as an HTTP request.

use bytes::Bytes;
use http::{HeaderName, HeaderValue, Method, Uri, header::HOST};

use super::{checked_request::CheckedRequest, header_names::expanded};
use crate::support::outbound::absolute;

/// What services for Traefik's `forwardAuth` and for nginx's `auth_request` read.
pub(super) const FORWARD_AUTH_HEADERS: [&str; 13] = [
    "accept",
    "authorization",
    "cookie",
    "x-forwarded-for",
    "x-forwarded-host",
    "x-forwarded-method",
    "x-forwarded-proto",
    "x-forwarded-uri",
    "x-original-method",
    "x-original-uri",
    "x-original-url",
    "x-real-ip",
    "x-requested-with",
];

/// Builds a call with the request's method and host, and its target below `base`.
pub(super) fn repeated(
    base: &str,
    sent: &[HeaderName],
    checked: &CheckedRequest<'_>,
) -> Result<http::Request<Bytes>, String> {
    let mut call = described(
        absolute(&format!("{base}{}", checked.target))?,
        sent,
        checked,
    )?;
    *call.method_mut() = Method::clone(checked.method);
    let host = checked.request.host();
    if !host.is_empty() {
        call.headers_mut()
            .insert(HOST, value(&HOST, host.as_bytes())?);
    }
    Ok(call)
}

/// Builds a GET of `url` with the headers `sent`.
pub(super) fn described(
    url: Uri,
    sent: &[HeaderName],
    checked: &CheckedRequest<'_>,
) -> Result<http::Request<Bytes>, String> {
    let mut call = http::Request::new(checked.body.cloned().unwrap_or_default());
    *call.uri_mut() = url;
    for name in &expanded(sent, &checked.request.headers) {
        if let Some(text) = checked.description(name) {
            call.headers_mut()
                .insert(name, value(name, text.as_bytes())?);
            continue;
        }
        for bytes in checked.values(name) {
            call.headers_mut().append(name, value(name, bytes)?);
        }
    }
    Ok(call)
}

fn value(name: &HeaderName, bytes: &[u8]) -> Result<HeaderValue, String> {
    HeaderValue::from_bytes(bytes).map_err(|_error| format!("cannot send the header {name}"))
}
