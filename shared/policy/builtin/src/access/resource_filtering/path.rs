//! Normalisation of the request path before rules are matched.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use tidegate_policy::RequestPath;

/// One way to read the path.
pub(super) struct Form<'p> {
    pub(super) whole: Cow<'p, str>,
    pub(super) below: Cow<'p, str>,
}

/// The path as received, and as an endpoint may read it: decoded, without dot segments, and without the parameters of
/// segments (RFC 3986 §3.3), which many servers take off first.
///
/// An allowed resource must be one in all forms, a denied one in any, so that `/%61dmin`, `/x/../admin` and
/// `/x/..;/admin` are no way around `/admin`.
pub(super) fn forms(path: &RequestPath) -> Vec<Form<'_>> {
    let received = Form {
        whole: Cow::Borrowed(path.raw()),
        below: Cow::Borrowed(path.info()),
    };
    let raw = path.raw();
    if !raw.contains(['%', ';']) && !raw.contains("/.") {
        return vec![received];
    }
    let read = |segment: fn(&str) -> &str| Form {
        whole: Cow::Owned(plain(raw, segment)),
        below: Cow::Owned(plain(path.info(), segment)),
    };
    vec![received, read(|segment| segment), read(without_parameters)]
}

fn without_parameters(segment: &str) -> &str {
    segment.split(';').next().unwrap_or_default()
}

/// Decodes a path and takes out its dot segments; `read` says what of a segment counts. Backslashes count as slashes, as
/// for some servers.
fn plain(path: &str, read: fn(&str) -> &str) -> String {
    let decoded = percent_decode_str(path).decode_utf8_lossy();
    let mut kept: Vec<&str> = Vec::new();
    let mut ends_in_directory = false;
    for segment in decoded.split(['/', '\\']).skip(1).map(read) {
        ends_in_directory = matches!(segment, "" | "." | "..");
        match segment {
            "" | "." => {}
            ".." => {
                kept.pop();
            }
            _ => kept.push(segment),
        }
    }
    let mut plain = String::with_capacity(decoded.len());
    for segment in &kept {
        plain.push('/');
        plain.push_str(segment);
    }
    if ends_in_directory {
        plain.push('/');
    }
    plain
}
