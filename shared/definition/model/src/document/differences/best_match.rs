//! Finds the selectors that best match ranks differently, because Gravitee also grades the empty segments of their paths.

use std::collections::BTreeSet;

/// The syntax of regular expressions, without the dot, which usually stands for itself.
const SYNTAX: [char; 8] = ['*', '+', '?', '(', '[', '{', '|', '\\'];

/// Checks the selectors of one list of flows, each given as its location and its pattern.
pub(super) fn check(patterns: &[(String, &str)], report: &mut dyn FnMut(&str, &str)) {
    if patterns.len() < 2 {
        return;
    }
    let with_slash: BTreeSet<Vec<&str>> = patterns
        .iter()
        .filter(|(_, pattern)| pattern.ends_with('/'))
        .map(|(_, pattern)| segments(pattern))
        .collect();
    for (location, pattern) in patterns {
        let own = segments(pattern);
        let plain = own.iter().position(|segment| segment.contains(SYNTAX));
        let message = if !pattern.starts_with('/') || pattern.contains("//") {
            "best match ignores a missing or repeated slash; Gravitee ranks such a path lower"
        } else if plain.is_some_and(|length| with_slash.contains(&own[..length])) {
            "best match prefers this regular expression to the shorter path that ends in a slash; Gravitee may choose the shorter path"
        } else if !pattern.ends_with('/') && with_slash.contains(&own) {
            "another flow has this path with a final slash, and only the first of the two runs; Gravitee chooses the one with the slash"
        } else {
            continue;
        };
        report(location, message);
    }
}

/// Returns the segments of a pattern, without the names of parameters.
fn segments(pattern: &str) -> Vec<&str> {
    let segments = pattern.split('/').filter(|segment| !segment.is_empty());
    segments
        .map(|segment| {
            if segment.starts_with(':') {
                ":"
            } else {
                segment
            }
        })
        .collect()
}
