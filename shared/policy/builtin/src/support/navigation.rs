//! Tells the requests that can be redirected to a login page from those of scripts and images.

use http::{HeaderName, Method};
use tidegate_policy::ExchangeRequest;

const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// Returns whether a browser may show the response as a page. Over plain HTTP browsers do not say, so every GET counts.
pub(crate) fn is_navigation(request: &ExchangeRequest) -> bool {
    request.method == Method::GET
        && request
            .headers
            .find(&FETCH_MODE)
            .is_none_or(|mode| mode == b"navigate")
}
