//! Tells the requests that can be redirected to a login page from those of scripts and images.

use http::{HeaderName, Method, header::ACCEPT};
use tidegate_policy::ExchangeRequest;

const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
const REQUESTED_WITH: HeaderName = HeaderName::from_static("x-requested-with");

/// Returns whether a browser may show the response as a page. Over plain HTTP browsers do not say, so every GET counts
/// that shows no sign of a script or an image.
pub(crate) fn is_navigation(request: &ExchangeRequest) -> bool {
    let headers = &request.headers;
    // Scripts often add `*/*` to the type that they want.
    let accepts_page = |types: &str| types == "*/*" || types.contains("text/html");
    request.method == Method::GET
        && match headers.find_text(&FETCH_MODE) {
            Some(mode) => mode == "navigate",
            // Android's web views send the name of their application in this header, also when they navigate.
            None => {
                headers.find_text(&REQUESTED_WITH) != Some("XMLHttpRequest")
                    && headers.find_text(&ACCEPT).is_none_or(accepts_page)
            }
        }
}
