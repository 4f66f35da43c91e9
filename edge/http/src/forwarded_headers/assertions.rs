//! Removes the headers that only a trusted proxy may send.

use http::header::FORWARDED;
use tidegate_policy::{Headers, is_proxy_assertion};

use super::{fields::X_FORWARDED_FOR, lookalikes::owned};

/// Whether proxies themselves may spell an assertion with underscores, as Apache is often set up to send
/// `SSL_CLIENT_CERT` and `REMOTE_USER`.
pub(super) fn has_several_spellings(name: &[u8]) -> bool {
    !matches!(name.first(), Some(b'x' | b'X')) && is_proxy_assertion(name)
}

/// Removes the headers that only a proxy may send. Returns whether they included `X-Forwarded-For` or `Forwarded`.
pub(super) fn remove(headers: &mut Headers) -> bool {
    if !headers.names().any(is_proxy_assertion) {
        return false;
    }
    let named_client =
        headers.find(&X_FORWARDED_FOR).is_some() || headers.find(&FORWARDED).is_some();
    for name in owned(headers.names().filter(|name| is_proxy_assertion(name))) {
        headers.discard(&name);
    }
    named_client
}
