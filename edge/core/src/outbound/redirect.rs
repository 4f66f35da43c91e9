//! Following redirects (RFC 9110 §15.4).

use bytes::Bytes;
use http::{
    HeaderMap, Method, Request, StatusCode, Uri,
    header::{
        AUTHORIZATION, CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LENGTH, CONTENT_LOCATION,
        CONTENT_TYPE, COOKIE, HOST, LOCATION, PROXY_AUTHORIZATION, TRANSFER_ENCODING,
    },
};
use url::Url;

/// Returns the request to send after a response to `sent`; `None` if the response is not a redirect
/// that can be followed.
pub fn next_request(
    mut sent: Request<Bytes>,
    status: StatusCode,
    headers: &HeaderMap,
) -> Option<Request<Bytes>> {
    let becomes_get = match status {
        StatusCode::MOVED_PERMANENTLY | StatusCode::FOUND => sent.method() == Method::POST,
        StatusCode::SEE_OTHER => sent.method() != Method::HEAD,
        StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT => false,
        _ => return None,
    };
    let location = headers.get(LOCATION)?.to_str().ok()?;
    let base = Url::parse(&sent.uri().to_string()).ok()?;
    let mut url = base.join(location).ok()?;
    url.set_fragment(None);
    let is_downgrade = base.scheme() == "https" && url.scheme() != "https";
    if is_downgrade || !matches!(url.scheme(), "http" | "https") {
        return None;
    }
    let uri: Uri = url.as_str().parse().ok()?;
    if base.origin() != url.origin() {
        remove_credentials(sent.headers_mut());
    }
    *sent.uri_mut() = uri;
    if becomes_get {
        *sent.method_mut() = Method::GET;
        *sent.body_mut() = Bytes::new();
        for name in [
            CONTENT_TYPE,
            CONTENT_LENGTH,
            CONTENT_ENCODING,
            CONTENT_LANGUAGE,
            CONTENT_LOCATION,
            TRANSFER_ENCODING,
        ] {
            sent.headers_mut().remove(name);
        }
    }
    Some(sent)
}

/// Removes credentials, which must not leak to another origin.
fn remove_credentials(headers: &mut HeaderMap) {
    for name in [AUTHORIZATION, COOKIE, PROXY_AUTHORIZATION, HOST] {
        headers.remove(name);
    }
}
