//! The paths to which a plan is restricted, or from which it is kept.

use percent_encoding::percent_decode_str;

use crate::{limits, read::JsonCursor};

/// Literal paths below the API's, each of which includes the paths below it. There is at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanPaths(Box<[String]>);

impl PlanPaths {
    pub(super) fn read(at: &JsonCursor<'_>) -> Self {
        // An empty list is more likely a mistake of a template than a wish to serve every path.
        if at.value().as_array().is_some_and(Vec::is_empty) {
            at.fail("at least one path, or no such field for a plan that serves all");
        }
        let read = |item: &JsonCursor<'_>| {
            let path = item.as_text(limits::URL)?;
            if let Some(expected) = mistake(&path) {
                item.fail(expected);
            }
            Some(path.trim_end_matches('/').to_owned())
        };
        Self(at.items(limits::PATHS).iter().filter_map(read).collect())
    }

    /// Returns the paths without a final slash, so the root is empty.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// Returns whether they include the root, and so restrict nothing.
    pub(crate) fn is_all(&self) -> bool {
        self.iter().any(str::is_empty)
    }

    /// Returns whether `path` is one of them, or stays below one.
    #[must_use]
    pub fn contains(&self, path: &str) -> bool {
        let is_below = |rest: &str| rest.is_empty() || (rest.starts_with('/') && !can_ascend(rest));
        self.iter()
            .any(|own| path.strip_prefix(own).is_some_and(is_below))
    }

    /// Returns whether a backend may read `path` as one of them, or as a path below one. Rails and Spring serve
    /// `/admin.json` as `/admin`, but `/v1.1` is not `/v1`.
    #[must_use]
    pub fn may_contain(&self, path: &str) -> bool {
        let is_below = |own: &str| {
            let mut rest = percent_decode_str(path);
            percent_decode_str(own).all(|byte| {
                rest.next()
                    .is_some_and(|sent| sent.eq_ignore_ascii_case(&byte))
            }) && match rest.next() {
                None | Some(b'/') => true,
                Some(b'.') => rest.next().is_none_or(|byte| !byte.is_ascii_digit()),
                Some(_) => false,
            }
        };
        self.iter().any(is_below) || can_ascend(path)
    }
}

/// Returns what is expected instead of a path that no request can have.
fn mistake(path: &str) -> Option<&'static str> {
    let is_literal = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~%!$&'+,=:@".contains(&byte);
    if !path.starts_with('/') {
        Some("a path that starts with a slash, such as /health")
    } else if path.contains("/:") || path.contains(['*', '{', '(', '[']) {
        Some("a path without wildcards and parameters: /docs includes all paths below it")
    } else if !path.bytes().all(is_literal) || path.contains("//") || can_ascend(path) {
        Some("a percent-encoded path without a query, and without empty or dot segments")
    } else {
        None
    }
}

/// Decoding an escaped slash can reveal a `..` that the edge has not resolved.
fn can_ascend(path: &str) -> bool {
    let parents = ["..", ".%2e", "%2e.", "%2e%2e"];
    path.split(['/', '\\']).any(|segment| {
        parents
            .iter()
            .any(|parent| segment.eq_ignore_ascii_case(parent))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_may_be_read_with_a_file_extension() {
        let paths = PlanPaths(["/admin".to_owned(), "/v1".to_owned()].into());
        for path in ["/admin.json", "/Admin%2Exml", "/admin.json/"] {
            assert!(paths.may_contain(path), "{path}");
        }
        for path in ["/administrator", "/admin-guide.html", "/v1.1/items"] {
            assert!(!paths.may_contain(path), "{path}");
        }
    }

    #[test]
    fn a_path_includes_whole_segments_below_it() {
        let paths = PlanPaths(["/health".to_owned(), "/v1/open.json".to_owned()].into());
        for path in ["/health", "/health/", "/health/a..b", "/v1/open.json"] {
            assert!(paths.contains(path), "{path}");
        }
        for path in [
            "",
            "/healthy",
            "/Health",
            "/v1/openxjson",
            "/health/../a",
            "/health/%2E./a",
            "/health/..\\a",
        ] {
            assert!(!paths.contains(path), "{path}");
        }
        assert!(PlanPaths([String::new()].into()).contains("/a"));
    }
}
