//! The canonical form of a `Host` value, in which virtual hosts are registered.

use std::net::Ipv6Addr;

/// Returns a lower-case `host[:port]` without the trailing dot of its name, or with its IPv6 literal in the form of
/// RFC 5952. `None` for an ordinary name, which is canonical already.
pub(super) fn canonical(host: &str) -> Option<String> {
    let name = tidegate_model::validate::without_port(host);
    let port = &host[name.len()..];
    if let Some(name) = name.strip_suffix('.') {
        return Some(format!("{name}{port}"));
    }
    let address: Ipv6Addr = name.strip_circumfix('[', ']')?.parse().ok()?;
    Some(format!("[{address}]{port}"))
}
