//! Removes the cookies of the console and the portal. Browsers send them to every port of a host, so also to an edge.

use http::{HeaderValue, header::COOKIE};
use tidegate_policy::{ApiInfo, Headers, cookies};

use super::settings::Forwarding;

/// How the name of each cookie ends, and how its value begins. An application's own cookie may have the same name.
const KINDS: [(&[u8], &[u8]); 2] = [(b"-session", b"tdg_"), (b"-oidc", b"state=")];

impl Forwarding {
    /// Removes those cookies from a request to `api`, unless that is the proxy of the console or the portal.
    #[inline]
    pub(crate) fn remove_console_cookies(&self, request: &mut Headers, api: &ApiInfo) {
        if request.find(&COOKIE).is_some()
            && request.find_all(&COOKIE).any(has_console_cookie)
            && !self.console_apis.iter().any(|id| id == api.id.as_str())
        {
            remove(request);
        }
    }
}

fn has_console_cookie(line: &[u8]) -> bool {
    // One vectorised pass rules out nearly all lines.
    let is_candidate = |at: usize| {
        KINDS
            .iter()
            .any(|(_, start)| line[at + 1..].starts_with(start))
    };
    memchr::memchr_iter(b'=', line).any(is_candidate) && cookies(line).any(is_console_cookie)
}

fn is_console_cookie((name, value): (&[u8], &[u8])) -> bool {
    KINDS.iter().any(|(end, start)| {
        value.starts_with(start) && name.strip_suffix(*end).is_some_and(is_listener)
    })
}

/// Whether `prefix` is that of a node's REST port, portal port or loopback listener.
fn is_listener(prefix: &[u8]) -> bool {
    match prefix.strip_prefix(b"tidegate-") {
        Some(port) => port.iter().all(u8::is_ascii_digit),
        None => matches!(prefix, b"__Host-tidegate" | b"__Host-portal"),
    }
}

#[cold]
fn remove(request: &mut Headers) {
    let pairs = request
        .find_all(&COOKIE)
        .flat_map(|line| line.split(|byte| *byte == b';'));
    let kept = pairs
        .map(<[u8]>::trim_ascii)
        .filter(|pair| !pair.is_empty() && !has_console_cookie(pair));
    let kept = kept.collect::<Vec<_>>().join(&b"; "[..]);
    match HeaderValue::from_bytes(&kept) {
        Ok(value) if !kept.is_empty() => request.set_received(COOKIE, value),
        _ => request.discard(&COOKIE),
    }
}
