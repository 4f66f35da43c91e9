//! Maps the URLs in the response of an exchange to the API.

use tidegate_policy::Exchange;

use crate::exchange::{
    call::{Transfer, routed_path},
    location::{ClientUrl, map_routed_url, map_url},
    protocol::AnyProtocol,
};

/// Returns the spelling for clients of a URL in the endpoint's response, unless that is the same. The rule of a route passes
/// responses unchanged.
pub(super) fn client_url(
    url: &str,
    exchange: &Exchange,
    transfer: &Transfer<'_>,
    protocol: &AnyProtocol<'_>,
) -> Option<String> {
    let called = transfer
        .called
        .as_ref()
        .filter(|_| protocol.rule().is_none())?;
    let destination = &called.destination;
    let client = ClientUrl::of(&exchange.request);
    match routed_path(exchange, destination) {
        Some(sent) => map_routed_url(url, transfer.route, destination, &sent, &client),
        None => map_url(url, transfer.route, &destination.endpoint, &client),
    }
}
