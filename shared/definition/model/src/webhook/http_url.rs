//! Reads the URL of a callback, a token endpoint or a notifier.

use url::Url;

use crate::{limits, read::JsonCursor};

/// Returns the required field `name` in its normal form, which has no other notation for an IP address.
pub(crate) fn read_url(at: &JsonCursor<'_>, name: &str) -> Option<Url> {
    let text = at.required_text(name, limits::URL);
    let url = Url::parse(&text).ok();
    let expected = match url.filter(|url| matches!(url.scheme(), "http" | "https")) {
        _ if text.is_empty() => return None,
        None => "an absolute http or https URL",
        Some(_) if text.contains("{#") => "a URL without expressions",
        Some(url) if !url.username().is_empty() || url.password().is_some() => {
            "a URL without a user and a password"
        }
        Some(url) => return Some(url),
    };
    at.field(name)?.fail(expected);
    None
}
