//! The address of a client behind proxies.

use std::net::{IpAddr, SocketAddr};

use http::header::FORWARDED;
use tidegate_policy::Headers;

use super::fields::X_FORWARDED_FOR;

/// Returns the nearest address that is not a trusted proxy; that client could have forged anything
/// beyond it.
///
/// Reads `X-Forwarded-For`, or `Forwarded` (RFC 7239) only in its absence.
pub(super) fn last_untrusted(
    is_trusted: impl Fn(IpAddr) -> bool,
    request: &Headers,
    peer: IpAddr,
) -> IpAddr {
    let values = |name| {
        let values = request.get_all(name).iter();
        values.filter_map(|value| value.to_str().ok()).rev()
    };
    let mut client = peer;
    let mut follow = |hop: Option<IpAddr>| {
        client = hop?;
        is_trusted(client).then_some(())
    };
    if request.find(&X_FORWARDED_FOR).is_some() {
        let mut hops = values(&X_FORWARDED_FOR).flat_map(|value| value.rsplit(','));
        while hops.next().and_then(|hop| follow(address(hop))).is_some() {}
    } else if request.find(&FORWARDED).is_some() {
        let mut hops = values(&FORWARDED).flat_map(|value| elements(value).into_iter().rev());
        while hops.next().and_then(|hop| follow(for_node(hop))).is_some() {}
    }
    client
}

/// An address as proxies write it: with a port or without, IPv6 with brackets or without.
fn address(text: &str) -> Option<IpAddr> {
    let text = text.trim();
    let bare = text.trim_start_matches('[').trim_end_matches(']');
    let parsed = bare.parse().ok();
    parsed.or_else(|| Some(text.parse::<SocketAddr>().ok()?.ip()))
}

/// Splits a `Forwarded` value into its elements, ignoring commas inside quotes.
fn elements(value: &str) -> Vec<&str> {
    split_unquoted(value, ',')
}

/// The address in `for=` of an element; a hidden or unknown node has none.
fn for_node(element: &str) -> Option<IpAddr> {
    let mut pairs = split_unquoted(element, ';').into_iter();
    pairs.find_map(|pair| {
        let (name, value) = pair.split_once('=')?;
        let is_for = name.trim().eq_ignore_ascii_case("for");
        is_for.then(|| address(value.trim().trim_matches('"')))
    })?
}

fn split_unquoted(text: &str, separator: char) -> Vec<&str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    text.split(|letter| {
        let was_escaped = std::mem::take(&mut is_escaped);
        match letter {
            _ if was_escaped => false,
            '\\' => {
                is_escaped = is_quoted;
                false
            }
            '"' => {
                is_quoted = !is_quoted;
                false
            }
            _ => letter == separator && !is_quoted,
        }
    })
    .collect()
}
