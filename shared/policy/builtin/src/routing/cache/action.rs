//! The cache action that a client requests in a header or query parameter.

use http::HeaderName;
use tidegate_policy::Exchange;

const ACTION_HEADER: HeaderName = HeaderName::from_static("x-gravitee-cache");
const ACTION_PARAMETER: &str = "cache";

/// Cache action requested by the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    ByPass,
    Refresh,
}

/// Removes the client's cache action from the request, so that the endpoint never sees it.
pub(super) fn take_action(exchange: &mut Exchange) -> Option<Action> {
    let request = &mut exchange.request;
    let from_header = request.headers.take_value(&ACTION_HEADER);
    let header = from_header
        .as_ref()
        .and_then(|value| value.to_str().ok())
        .filter(|text| !text.is_empty());
    let action = match header {
        Some(text) => action(text),
        None => request.query.first(ACTION_PARAMETER).and_then(action),
    };
    if header.is_none() {
        request.query.remove(ACTION_PARAMETER);
    }
    action
}

fn action(text: &str) -> Option<Action> {
    match text {
        text if text.eq_ignore_ascii_case("BY_PASS") => Some(Action::ByPass),
        text if text.eq_ignore_ascii_case("REFRESH") => Some(Action::Refresh),
        _ => None,
    }
}
