//! The ways in which endpoints may interpret a path.

/// Returns the other ways in which endpoints may interpret a path. Empty for most paths, in which
/// case nothing is allocated.
///
/// Some endpoints ignore segment parameters (RFC 3986 §3.3) and merge repeated slashes. Some also
/// decode slashes, and a few treat backslashes as slashes. Endpoints behind a proxy may see
/// parameters only after the proxy has decoded them. A path that just one of them maps to a
/// protected path would bypass its protection.
#[must_use]
pub fn alternative_interpretations(path: &str) -> Vec<String> {
    if !is_ambiguous(path) {
        return Vec::new();
    }
    let named = strip_parameters(path);
    let mut alternatives = vec![named.clone()];
    // Parameters may be stripped before or after decoding.
    for read in [named, decoded(path, "%3B", ";")] {
        let with_slashes = decoded(&read, "%2F", "/");
        let with_backslashes = decoded(&with_slashes, "%5C", "/");
        alternatives.extend([
            strip_parameters(&with_slashes),
            strip_parameters(&with_backslashes),
        ]);
    }
    alternatives.sort_unstable();
    alternatives.dedup();
    alternatives.retain(|read| read != path);
    alternatives
}

fn is_ambiguous(path: &str) -> bool {
    let bytes = path.as_bytes();
    let is_ambiguous_at = |at: usize| {
        matches!(
            bytes[at..],
            [b';', ..]
                | [b'%', b'2', b'F' | b'f', ..]
                | [b'%', b'3', b'B' | b'b', ..]
                | [b'%', b'5', b'C' | b'c', ..]
        )
    };
    path.contains("//") || memchr::memchr2_iter(b'%', b';', bytes).any(is_ambiguous_at)
}

fn decoded(path: &str, escape: &str, character: &str) -> String {
    let path = path.replace(escape, character);
    path.replace(&escape.to_ascii_lowercase(), character)
}

/// Strips segment parameters and merges repeated slashes.
fn strip_parameters(path: &str) -> String {
    let mut read = String::with_capacity(path.len());
    for segment in path.split('/').skip(1) {
        if !read.ends_with('/') {
            read.push('/');
        }
        read.push_str(segment.split(';').next().unwrap_or_default());
    }
    read
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ambiguous_paths_have_alternatives() {
        for (path, alternatives) in [
            ("//a//b/", &["/a/b/"][..]),
            ("/a;v=1/b;c", &["/a/b"]),
            ("/;x/a", &["/a"]),
            ("/a%2fb%2F", &["/a/b/"]),
            ("/a%5Cb%2Fc", &["/a%5Cb/c", "/a/b/c"]),
            ("/a%3bx/b", &["/a/b"]),
            // The parameter may end at the escaped slash, or after it.
            ("/a;x=%2Fb", &["/a", "/a/b"]),
            ("/a%2Fb;x%2Fc", &["/a%2Fb", "/a/b", "/a/b/c"]),
            ("/a/b/", &[]),
            ("/a%20b/caf%C3%A9/%5B1%5D%", &[]),
            ("", &[]),
            ("*", &[]),
        ] {
            assert_eq!(alternative_interpretations(path), alternatives, "{path}");
        }
    }
}
