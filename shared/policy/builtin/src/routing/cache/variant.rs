//! Which requests a response that was kept answers. Source: RFC 9111 §4.1.

use aws_lc_rs::digest;
use http::HeaderMap;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, HeaderName, VARY};
use tidegate_policy::Headers;

/// Digest of the fields of a request that `Vary` of a response names; `None` if the response answers no other request.
///
/// The fields themselves may be secrets, and others may see the cache.
pub(super) fn variant(response: &HeaderMap, request: &Headers) -> Option<Vec<u8>> {
    let mut fields = Vec::new();
    for value in response.get_all(VARY) {
        let names = value.to_str().ok()?.split(',').map(str::trim);
        for name in names.filter(|name| !name.is_empty()) {
            // An asterisk is the name of a field, but stands for everything.
            let name = HeaderName::from_bytes(name.as_bytes()).ok();
            let name = name.filter(|name| name != "*")?;
            // Responses are decoded before they are kept; one that is still coded says so.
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
