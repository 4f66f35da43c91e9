//! Shared helpers of the threat protection policies, whose responses reveal nothing about what was
//! found.

use std::fmt::Display;

use http::header::CONTENT_TYPE;
use http::{HeaderMap, StatusCode};
use tidegate_policy::{ExchangeRequest, Failure, Outcome};

/// Fails with 400 and the finding's error key. The cause is only logged.
pub(crate) fn threat_rejection(key: &'static str, cause: impl Display) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::BAD_REQUEST)
            .with_key(key)
            .with_message("Bad Request")
            .with_cause(cause),
    )
}

/// Fails with 415 for a body that a step cannot read as `format`.
pub(crate) fn unsupported_media_type(format: &str) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::UNSUPPORTED_MEDIA_TYPE)
            .with_message(format!("The Content-Type must be that of {format}"))
            .with_cause("the step cannot read this type; see its rejectOtherTypes"),
    )
}

/// Whether a request has a body that an endpoint may read as none of `formats`, such as `json`. Some endpoints read a body without a
/// type as a form.
pub(crate) fn has_other_type(request: &ExchangeRequest, formats: &[&str]) -> bool {
    if request.content.bytes().is_none_or(bytes::Bytes::is_empty) {
        return false;
    }
    let is_of_format = |kind: String| {
        formats.iter().any(|format| kind.contains(*format))
            && !kind.starts_with("multipart/")
            && !kind.contains("urlencoded")
    };
    let mut types = media_types(&request.headers).peekable();
    types.peek().is_none() || !types.all(is_of_format)
}

/// A limit of a configuration: null and numbers below zero mean none.
pub(crate) fn limit(configured: Option<i64>) -> usize {
    configured
        .and_then(|limit| usize::try_from(limit).ok())
        .unwrap_or(usize::MAX)
}

/// Returns a message's media types, in lower case and without parameters. If there are several, an
/// endpoint may use any of them.
pub(crate) fn media_types(headers: &HeaderMap) -> impl Iterator<Item = String> {
    headers.get_all(CONTENT_TYPE).into_iter().flat_map(|value| {
        let value = String::from_utf8_lossy(value.as_bytes());
        let unquoted: String = value.split('"').step_by(2).collect();
        let types = unquoted
            .split(',')
            .map(media_type)
            .filter(|kind| kind.contains('/'));
        types.map(str::to_ascii_lowercase).collect::<Vec<_>>()
    })
}

/// Whether a request names no media type, and its body begins with one of `first_bytes`. Many endpoints then guess the format.
pub(crate) fn is_untyped(request: &ExchangeRequest, first_bytes: &[u8]) -> bool {
    media_types(&request.headers).next().is_none() && begins_with(request, first_bytes)
}

/// Whether a request's media type ends with `suffix`, and its body begins with one of `first_bytes`.
///
/// JSON cannot be read as XML, nor XML as JSON, so an API can have a step for each of them.
pub(crate) fn is_document(request: &ExchangeRequest, suffix: &str, first_bytes: &[u8]) -> bool {
    let mut types = media_types(&request.headers).peekable();
    types.peek().is_some()
        && types.all(|kind| kind.ends_with(suffix))
        && begins_with(request, first_bytes)
}

fn begins_with(request: &ExchangeRequest, first_bytes: &[u8]) -> bool {
    let body = request.content.bytes().map_or(&[][..], |body| &body[..]);
    let body = body.trim_prefix(b"\xef\xbb\xbf");
    body.trim_ascii_start()
        .first()
        .is_some_and(|first| first_bytes.contains(first))
}

/// The type of a `Content-Type`, without parameters.
pub(crate) fn media_type(content_type: &str) -> &str {
    content_type.split(';').next().unwrap_or_default().trim()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn finds_all_types_despite_odd_parameters() {
        let mut headers = HeaderMap::new();
        for value in ["text/plain", "Application/JSON ; a=\"é\""] {
            let value = HeaderValue::from_bytes(value.as_bytes()).unwrap();
            headers.append(CONTENT_TYPE, value);
        }
        let found: Vec<_> = media_types(&headers).collect();
        assert_eq!(found, ["text/plain", "application/json"]);
    }
}
