//! The cache action that a client requests in a header.

use http::HeaderName;
use tidegate_policy::Exchange;

const ACTION_HEADER: HeaderName = HeaderName::from_static("x-gravitee-cache");

/// Cache action requested by the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    ByPass,
    Refresh,
}

/// Removes the client's cache action from the request, so that the endpoint never sees it.
pub(super) fn take_action(exchange: &mut Exchange) -> Option<Action> {
    let header = exchange.request.headers.take_value(&ACTION_HEADER)?;
    match header.to_str().ok()? {
        text if text.eq_ignore_ascii_case("BY_PASS") => Some(Action::ByPass),
        text if text.eq_ignore_ascii_case("REFRESH") => Some(Action::Refresh),
        _ => None,
    }
}
