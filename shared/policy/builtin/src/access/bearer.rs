//! Bearer token extraction. Source: RFC 6750 §2.1 and §2.3.

use http::header::{AUTHORIZATION, COOKIE};
use tidegate_expression::Text;
use tidegate_policy::{ExchangeRequest, cookies};

const SCHEME: &str = "bearer";

/// Query parameter of clients that cannot send a header.
const PARAMETER: &str = "access_token";

/// Maximum token size in bytes. Request heads have their own limit.
pub(crate) const TOKEN_BYTES_MAX: usize = 32 * 1024;

/// Returns the first bearer token in `Authorization`, or else the `access_token` query parameter.
///
/// A blank or oversized token is returned as an empty string: a credential is present but matches
/// nothing.
#[must_use]
pub fn bearer_token(request: &ExchangeRequest) -> Option<Text> {
    if let Some(token) = bearer_in_header(request) {
        return Some(token);
    }
    match request.query.values(PARAMETER).next()? {
        Some(token) if token.len() <= TOKEN_BYTES_MAX => Some(token.clone()),
        Some(_) | None => Some(Text::constant("")),
    }
}

/// Returns the bearer token in `Authorization`, or an empty string if it is blank or oversized, or if there is another one,
/// which an endpoint might take for the verified one.
#[must_use]
pub fn bearer_in_header(request: &ExchangeRequest) -> Option<Text> {
    let values = request.headers.find_all(&AUTHORIZATION);
    let mut tokens = values.filter_map(|value| {
        let text = std::str::from_utf8(value).ok()?.trim_start();
        let (scheme, rest) = text.split_once(' ').unwrap_or((text, ""));
        let is_bearer = scheme.eq_ignore_ascii_case(SCHEME);
        is_bearer.then(|| bounded(rest.trim()))
    });
    let first = tokens.next()?;
    let is_unique = tokens.all(|other| other == first);
    Some(Text::from(if is_unique { first } else { "" }))
}

/// Like [`bearer_token`], but the token may also be in the cookie `name`. Different tokens give an empty string.
pub(crate) fn bearer_token_or_cookie(request: &ExchangeRequest, name: &str) -> Option<Text> {
    let all = request.headers.find_all(&COOKIE).flat_map(cookies);
    let in_cookies = all
        // RFC 6265 §4.1.1 allows quotes around a value.
        .map(|(own, value)| (own, value.strip_circumfix(b"\"", b"\"").unwrap_or(value)))
        // An empty value is what a logout leaves.
        .filter(|(own, value)| *own == name.as_bytes() && !value.is_empty())
        .map(|(_, value)| Text::from(bounded(std::str::from_utf8(value).unwrap_or_default())));
    let mut tokens = bearer_token(request).into_iter().chain(in_cookies);
    let first = tokens.next()?;
    let is_unique = tokens.all(|other| other.as_str() == first.as_str());
    Some(if is_unique { first } else { Text::constant("") })
}

/// Keeps the token from the endpoint, wherever the client has sent it.
pub(crate) fn remove_bearer_token(request: &mut ExchangeRequest) {
    request.headers.discard(&AUTHORIZATION);
    request.query.remove(PARAMETER);
}

fn bounded(token: &str) -> &str {
    if token.len() <= TOKEN_BYTES_MAX {
        token
    } else {
        ""
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::exchange;

    #[test]
    fn uses_the_only_bearer_value_case_insensitively() {
        for (headers, query, expected) in [
            (&[][..], "", None),
            (&["Bearer a.b.c"][..], "", Some("a.b.c")),
            (&["bEARER  t "][..], "", Some("t")),
            (&["Basic x", "Bearer y"][..], "access_token=z", Some("y")),
            (&["Bearer"][..], "access_token=z", Some("")),
            (&["Basic x"][..], "access_token=z", Some("z")),
            (&[][..], "access_token", Some("")),
            (&["Bearerx y"][..], "", None),
            (&["Bearer a", "Bearer a"][..], "", Some("a")),
            (&["Bearer a", "Bearer b"][..], "", Some("")),
        ] {
            let mut request = exchange().request;
            for header in headers {
                request
                    .headers
                    .append(AUTHORIZATION, header.parse().unwrap());
            }
            request.query = tidegate_policy::Query::new(Some(query));
            let found = bearer_token(&request);
            assert_eq!(found.as_deref(), expected, "{headers:?} {query}");
        }
    }
}
