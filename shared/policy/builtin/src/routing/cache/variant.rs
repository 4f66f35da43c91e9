//! `Vary` handling: which requests a cached response can serve. Source: RFC 9111 §4.1.

use aws_lc_rs::digest;
use http::HeaderMap;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, HeaderName, VARY};
use tidegate_policy::Headers;

/// Returns a digest of the request headers that the response's `Vary` lists, or `None` if the
/// response cannot be reused.
///
/// The values are hashed because they may be secrets and the cache may be shared.
pub(super) fn variant(response: &HeaderMap, request: &Headers) -> Option<Vec<u8>> {
    let mut fields = Vec::new();
    for value in response.get_all(VARY) {
        let names = value.to_str().ok()?.split(',').map(str::trim);
        for name in names.filter(|name| !name.is_empty()) {
            // An asterisk is a valid header name, but means that the response varies on everything.
            let name = HeaderName::from_bytes(name.as_bytes()).ok();
            let name = name.filter(|name| name != "*")?;
            // Responses are decoded before caching; one that is still encoded has
            // `Content-Encoding`.
            if name == ACCEPT_ENCODING && !response.contains_key(CONTENT_ENCODING) {
                continue;
            }
            for value in request.find_all(&name) {
                fields.extend_from_slice(value);
                fields.push(b',');
            }
            fields.push(b'\n');
        }
    }
    Some(digest::digest(&digest::SHA256, &fields).as_ref().to_vec())
}
