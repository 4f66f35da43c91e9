//! What responses tell a client about its limits: Gravitee's headers, and those of
//! draft-ietf-httpapi-ratelimit-headers.

use std::borrow::Cow;
use std::fmt::Write as _;

use http::header::RETRY_AFTER;
use http::{HeaderName, HeaderValue};
use tidegate_expression::Scope as _;
use tidegate_policy::{Decision, Exchange, Headers, Window};

const POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");
const STANDING: HeaderName = HeaderName::from_static("ratelimit");

/// Largest number that clients must read in a standard header. Source: RFC 9651 §3.3.1.
const NUMBER_MAX: u64 = 999_999_999_999_999;

/// Names of Gravitee's headers that tell where a client stands.
#[derive(Debug)]
pub(crate) struct LimitHeaders {
    pub(crate) limit: HeaderName,
    pub(crate) remaining: HeaderName,
    pub(crate) reset: HeaderName,
}

impl LimitHeaders {
    /// Sets the headers on the response. If nobody could count, the whole limit remains and the end of the window is -1.
    pub(super) fn set(&self, exchange: &mut Exchange, limit: u64, decision: &Decision) {
        let (remaining, reset) = match decision.standing {
            Some(standing) => (
                limit.saturating_sub(standing.count),
                HeaderValue::from(standing.reset_ms),
            ),
            None => (limit, HeaderValue::from_static("-1")),
        };
        let headers = &mut exchange.response.headers;
        headers.set(self.limit.clone(), limit.into());
        headers.set(self.remaining.clone(), remaining.into());
        headers.set(self.reset.clone(), reset);
    }
}

/// Adds the limit of `policy` to `RateLimit-Policy`, and where the client stands to `RateLimit`, perhaps only as far as the edge
/// has heard. A request beyond the limit is also told in `Retry-After` when to come back.
pub(super) fn tell(
    exchange: &mut Exchange,
    policy: &str,
    is_approximate: bool,
    limit: u64,
    window: Window,
    decision: &Decision,
) {
    // Not when the request came: its body may have taken long.
    let now_ms = exchange.ambient().now_ms();
    let headers = &mut exchange.response.headers;
    let name = name(headers, policy);
    let mut item = format!("\"{name}\";q={}", limit.min(NUMBER_MAX));
    // Whole seconds are all that the header can say; the length of a month differs.
    let seconds = match window {
        Window::Millis(length) => length / 1000,
        Window::Days(days) => u64::from(days) * 86_400,
        Window::Months(_) => 0,
    };
    if seconds > 0 {
        // Writing to a string does not fail.
        let _ = write!(item, ";w={}", seconds.min(NUMBER_MAX));
    }
    add(headers, POLICY, item);
    let Some(standing) = decision.standing else {
        return;
    };
    let remaining = limit.saturating_sub(standing.count).min(NUMBER_MAX);
    let seconds = standing.reset_ms.saturating_sub(now_ms).div_ceil(1000);
    let seconds = seconds.min(NUMBER_MAX);
    let mark = if is_approximate { ";approximate" } else { "" };
    let item = format!("\"{name}\";r={remaining};t={seconds}{mark}");
    add(headers, STANDING, item);
    if !decision.is_allowed {
        headers.set(RETRY_AFTER, seconds.into());
    }
}

/// What a limit is called. Clients find its item in the other list by that, so the second one of a policy has another name.
fn name<'a>(headers: &Headers, policy: &'a str) -> Cow<'a, str> {
    let Some(told) = headers.find_text(&POLICY) else {
        return Cow::Borrowed(policy);
    };
    match told.matches(&format!("\"{policy}")).count() {
        0 => Cow::Borrowed(policy),
        others => Cow::Owned(format!("{policy}-{}", others + 1)),
    }
}

/// Adds an item to a list that may be there already: a request may meet several limits.
fn add(headers: &mut Headers, name: HeaderName, item: String) {
    let list = match headers.find_text(&name) {
        Some(before) => format!("{before}, {item}"),
        None => item,
    };
    if let Ok(list) = HeaderValue::try_from(list) {
        headers.set(name, list);
    }
}
