//! Normalisation of the request path before rules are matched.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use tidegate_policy::RequestPath;

/// One interpretation of the request path.
pub(super) struct PathVariant<'p> {
    pub(super) full: Cow<'p, str>,
    pub(super) relative: Cow<'p, str>,
}

impl PathVariant<'_> {
    /// Returns the path without the file extension of its last segment, if it has one. Rails and Spring serve `/admin.json` as `/admin`.
    pub(super) fn without_extension(&self) -> Option<Self> {
        Some(Self {
            full: Cow::Owned(stem(&self.full)?.to_owned()),
            relative: Cow::Owned(stem(&self.relative)?.to_owned()),
        })
    }

    /// Returns the number of segments of the context path.
    pub(super) fn context_length(&self) -> usize {
        let length = |path: &str| {
            path.split('/')
                .filter(|segment| !segment.is_empty())
                .count()
        };
        length(&self.full).saturating_sub(length(&self.relative))
    }
}

/// Returns the path as received and as an endpoint may interpret it: decoded, without dot segments,
/// and without segment parameters (RFC 3986 §3.3), which many servers strip first.
///
/// An allow rule must match all variants and a deny rule any, so that `/%61dmin`, `/x/../admin` and
/// `/x/..;/admin` cannot bypass `/admin`.
pub(super) fn path_variants(path: &RequestPath) -> Vec<PathVariant<'_>> {
    let received = PathVariant {
        full: Cow::Borrowed(path.raw()),
        relative: Cow::Borrowed(path.info()),
    };
    let raw = path.raw();
    if !raw.contains(['%', ';']) && !raw.contains("/.") {
        return vec![received];
    }
    let read = |segment: fn(&str) -> &str| PathVariant {
        full: Cow::Owned(normalize(raw, segment)),
        relative: Cow::Owned(normalize(path.info(), segment)),
    };
    vec![received, read(|segment| segment), read(without_parameters)]
}

/// A dot that begins a name, or that a digit follows as in `/v1.1`, begins no extension.
fn stem(path: &str) -> Option<&str> {
    let (parent, last) = path.trim_end_matches('/').rsplit_once('/')?;
    let (name, extension) = last.split_once('.')?;
    let is_extension =
        !name.is_empty() && !extension.starts_with(|first: char| first.is_ascii_digit());
    is_extension.then(|| &path[..parent.len() + 1 + name.len()])
}

fn without_parameters(segment: &str) -> &str {
    segment.split(';').next().unwrap_or_default()
}

/// Decodes a path and removes dot segments, after applying `read` to each segment. Backslashes
/// count as slashes, as on some servers.
fn normalize(path: &str, read: fn(&str) -> &str) -> String {
    let decoded = percent_decode_str(path).decode_utf8_lossy();
    let mut segments: Vec<&str> = Vec::new();
    let mut ends_in_directory = false;
    for segment in decoded.split(['/', '\\']).skip(1).map(read) {
        ends_in_directory = matches!(segment, "" | "." | "..");
        match segment {
            "" | "." => {}
            ".." => {
                segments.pop();
            }
            _ => segments.push(segment),
        }
    }
    let mut normalized = String::with_capacity(decoded.len());
    for segment in &segments {
        normalized.push('/');
        normalized.push_str(segment);
    }
    if ends_in_directory {
        normalized.push('/');
    }
    normalized
}
