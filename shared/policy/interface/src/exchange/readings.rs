//! The ways in which endpoints read paths.

/// What endpoints may take a path for beside what it says: nothing for most paths, and then without an allocation.
///
/// Some endpoints ignore the parameters of segments (RFC 3986 §3.3) and take several slashes for one. Some of them decode
/// slashes, and a few take backslashes for slashes, too. Those behind a proxy may find parameters only in what that has
/// decoded. A path that only one of them takes for a protected one is a way past its protection.
#[must_use]
pub fn other_readings(path: &str) -> Vec<String> {
    if !is_ambiguous(path) {
        return Vec::new();
    }
    let named = by_names(path);
    let mut others = vec![named.clone()];
    // Parameters are taken off before anything is decoded, or behind that.
    for read in [named, decoded(path, "%3B", ";")] {
        let with_slashes = decoded(&read, "%2F", "/");
        let with_backslashes = decoded(&with_slashes, "%5C", "/");
        others.extend([by_names(&with_slashes), by_names(&with_backslashes)]);
    }
    others.sort_unstable();
    others.dedup();
    others.retain(|read| read != path);
    others
}

fn is_ambiguous(path: &str) -> bool {
    let bytes = path.as_bytes();
    let is_read_in_ways = |at: usize| {
        matches!(
            bytes[at..],
            [b';', ..]
                | [b'%', b'2', b'F' | b'f', ..]
                | [b'%', b'3', b'B' | b'b', ..]
                | [b'%', b'5', b'C' | b'c', ..]
        )
    };
    path.contains("//") || memchr::memchr2_iter(b'%', b';', bytes).any(is_read_in_ways)
}

fn decoded(path: &str, escape: &str, character: &str) -> String {
    let path = path.replace(escape, character);
    path.replace(&escape.to_ascii_lowercase(), character)
}

/// A path with nothing of its segments but their names, and one slash between two of them.
fn by_names(path: &str) -> String {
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
    fn a_path_is_read_in_several_ways_only_if_its_slashes_or_parameters_allow_that() {
        for (path, others) in [
            ("//a//b/", &["/a/b/"][..]),
            ("/a;v=1/b;c", &["/a/b"]),
            ("/;x/a", &["/a"]),
            ("/a%2fb%2F", &["/a/b/"]),
            ("/a%5Cb%2Fc", &["/a%5Cb/c", "/a/b/c"]),
            ("/a%3bx/b", &["/a/b"]),
            // The parameter may end at the escaped slash, or behind it.
            ("/a;x=%2Fb", &["/a", "/a/b"]),
            ("/a%2Fb;x%2Fc", &["/a%2Fb", "/a/b", "/a/b/c"]),
            ("/a/b/", &[]),
            ("/a%20b/caf%C3%A9/%5B1%5D%", &[]),
            ("", &[]),
            ("*", &[]),
        ] {
            assert_eq!(other_readings(path), others, "{path}");
        }
    }
}
