//! Removes the headers that only a trusted proxy may send.

use tidegate_policy::{Headers, is_proxy_assertion};

use super::lookalikes::owned;

/// Whether proxies themselves may spell an assertion with underscores, as Apache is often set up to send
/// `SSL_CLIENT_CERT` and `REMOTE_USER`.
pub(super) fn has_several_spellings(name: &[u8]) -> bool {
    !matches!(name.first(), Some(b'x' | b'X')) && is_proxy_assertion(name)
}

/// Removes the headers that only a proxy may send.
pub(super) fn remove(headers: &mut Headers) {
    if !headers.names().any(is_proxy_assertion) {
        return;
    }
    for name in owned(headers.names().filter(|name| is_proxy_assertion(name))) {
        headers.discard(&name);
    }
}
