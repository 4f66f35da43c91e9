//! Path normalisation (RFC 3986 §6.2.2).
//!
//! Routes, flows and endpoints must interpret a path the same way. Any difference lets a client
//! bypass the plan and policies of another path.

use bytes::Bytes;
use http::uri::PathAndQuery;

use super::HeadError;

/// Decodes unnecessary escapes in a target's path: `/%61dmin` is `/admin`. The query is unchanged.
///
/// # Errors
/// The path has a segment that an endpoint may interpret as `.` or `..`, escaping its route;
/// clients resolve such segments before sending (RFC 3986 §5.2.4). Or it has a `%` that starts no
/// escape, or `%00`, at which some endpoints truncate the path.
pub fn normalize_target(target: PathAndQuery) -> Result<PathAndQuery, HeadError> {
    let path = target.path().as_bytes();
    if is_usual(path) {
        return Ok(target);
    }
    let is_valid = |at| escaped_byte(&path[at..]).is_some_and(|byte| byte != 0);
    if !memchr::memchr_iter(b'%', path).all(is_valid) {
        return Err(HeadError::Target);
    }
    let plain = unescaped(path);
    let read = plain.as_deref().unwrap_or(path);
    if has_dot_segment(read) {
        return Err(HeadError::Target);
    }
    let Some(plain) = plain else {
        return Ok(target);
    };
    let query = &target.as_str().as_bytes()[path.len()..];
    let spelled = Bytes::from([plain.as_slice(), query].concat());
    PathAndQuery::from_maybe_shared(spelled).map_err(|_invalid| HeadError::Target)
}

/// Whether a path has neither escapes nor segments that begin with a dot, as most.
fn is_usual(path: &[u8]) -> bool {
    let mut marks = memchr::memchr2_iter(b'%', b'.', path);
    marks.all(|at| path[at] == b'.' && at > 0 && path[at - 1] != b'/')
}

/// A path without the escapes that it does not need; `None` if it has none of these.
fn unescaped(path: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::new();
    let mut copied = 0;
    for at in memchr::memchr_iter(b'%', path) {
        if let Some(character) = escaped_unreserved(&path[at..]) {
            plain.extend_from_slice(&path[copied..at]);
            plain.push(character);
            copied = at + 3;
        }
    }
    if copied == 0 {
        return None;
    }
    plain.extend_from_slice(&path[copied..]);
    Some(plain)
}

/// Decodes the escape at the front of `text`.
fn escaped_byte(text: &[u8]) -> Option<u8> {
    let [b'%', high, low, ..] = text else {
        return None;
    };
    let digit = |byte: u8| char::from(byte).to_digit(16);
    u8::try_from(digit(*high)? * 16 + digit(*low)?).ok()
}

/// Decodes the escape at the front of `text` if it is an unreserved character (RFC 3986 §2.3).
fn escaped_unreserved(text: &[u8]) -> Option<u8> {
    let character = escaped_byte(text)?;
    let is_unreserved =
        character.is_ascii_alphanumeric() || matches!(character, b'-' | b'.' | b'_' | b'~');
    is_unreserved.then_some(character)
}

/// Whether an endpoint may find `.` or `..` between two slashes. Some strip a segment's parameters
/// first.
fn has_dot_segment(path: &[u8]) -> bool {
    memchr::memchr_iter(b'.', path).any(|at| {
        let (before, dots) = path.split_at(at);
        let tail = dots.strip_prefix(b"..").unwrap_or(&dots[1..]);
        let is_first = before.ends_with(b"/") || before.last_chunk().is_some_and(is_slash);
        let is_last = matches!(tail.first(), None | Some(b'/' | b';'))
            || tail
                .first_chunk()
                .is_some_and(|escape| is_slash(escape) || escape.eq_ignore_ascii_case(b"%3b"));
        is_first && is_last
    })
}

/// Whether an endpoint may read an escape as a slash. Some take backslashes for slashes.
fn is_slash(escape: &[u8; 3]) -> bool {
    escape.eq_ignore_ascii_case(b"%2f") || escape.eq_ignore_ascii_case(b"%5c")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spelled(target: &'static str) -> Option<String> {
        let spelled = normalize_target(PathAndQuery::from_static(target));
        spelled.ok().map(|target| target.to_string())
    }

    #[test]
    fn decodes_unreserved_escapes() {
        for (target, expected) in [
            ("/admin", "/admin"),
            ("/%61dmin", "/admin"),
            ("/%7euser/a%2Db%5F%2e%30?q=%61", "/~user/a-b_.0?q=%61"),
            ("/a%20b%2Fc%C3%A9%25", "/a%20b%2Fc%C3%A9%25"),
            ("/%2561dmin", "/%2561dmin"),
            ("/%61?", "/a?"),
            ("/?/../%61", "/?/../%61"),
            ("/.well-known/a.b/...", "/.well-known/a.b/..."),
            ("/a/..b/c../d;x=..", "/a/..b/c../d;x=.."),
            ("*", "*"),
        ] {
            assert_eq!(spelled(target).as_deref(), Some(expected), "{target}");
        }
    }

    #[test]
    fn rejects_path_traversal() {
        for target in [
            "/a/../b",
            "/a/..",
            "/..?q",
            "/./a",
            "/a/.",
            "/a/%2e%2E/b",
            "/a/.%2e/b",
            "/a/..;x=1/b",
            "/a/.;/b",
            "/a/..%3Bx/b",
            "/a/..%2fb",
            "/a%2F..%2Fb",
            "/a%5c..%5Cb",
            // An endpoint would find another escape where these two were.
            "/%%361dmin",
            "/100%",
            "/a%0g",
            "/admin%00.png",
        ] {
            assert_eq!(spelled(target), None, "{target}");
        }
    }
}
