//! Path mappings: names for groups of paths, such as `/orders/:id`, that records and policies use
//! instead of the paths themselves. Source: Gravitee APIM 4.6.

use std::sync::Arc;

use regex::{Regex, RegexBuilder};

/// Maximum size of one mapping's compiled regex.
const REGEX_BYTES_MAX: usize = 256 * 1024;

/// The mappings of an API, those with the fewest parameters first.
#[derive(Debug, Default)]
pub struct PathMappings(Box<[Mapping]>);

#[derive(Debug)]
struct Mapping {
    name: Arc<str>,
    pattern: Regex,
}

impl PathMappings {
    /// Whether there are no mappings.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Compiles mappings: `:name` matches one segment, `.*` matches anything, and the rest is
    /// literal.
    ///
    /// # Errors
    /// Returns the index of a mapping that needs too much memory.
    pub fn compile(mappings: &[String]) -> Result<Self, (usize, regex::Error)> {
        let mut compiled = Vec::with_capacity(mappings.len());
        for (index, mapping) in mappings.iter().enumerate() {
            let pattern = RegexBuilder::new(&pattern(mapping))
                .size_limit(REGEX_BYTES_MAX)
                .build()
                .map_err(|error| (index, error))?;
            compiled.push(Mapping {
                name: Arc::from(mapping.as_str()),
                pattern,
            });
        }
        // Stable sort: mappings with the same number of parameters stay in definition order.
        compiled.sort_by_key(|mapping| mapping.name.matches(':').count());
        Ok(Self(compiled.into()))
    }

    /// Finds the mapping for a path relative to the context path.
    #[must_use]
    pub fn find(&self, path_info: &str) -> Option<&Arc<str>> {
        let is_match = |mapping: &&Mapping| mapping.pattern.is_match(path_info);
        self.0.iter().find(is_match).map(|mapping| &mapping.name)
    }
}

/// Returns the regex of a mapping. A trailing slash is optional, as every path is compared with one
/// added.
fn pattern(mapping: &str) -> String {
    let mut pattern = String::from("^");
    let mut rest = mapping.trim_end_matches('/');
    while let Some(character) = rest.chars().next() {
        if let Some(tail) = rest.strip_prefix(".*") {
            pattern.push_str(".*");
            rest = tail;
        } else if let Some(tail) = rest.strip_prefix(':') {
            pattern.push_str("[^/]*");
            rest = tail.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        } else {
            pattern.push_str(&regex::escape(character.encode_utf8(&mut [0; 4])));
            rest = &rest[character.len_utf8()..];
        }
    }
    pattern.push_str("/*$");
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mapping_with_fewest_parameters_wins() {
        let mappings = [
            "/p/:id/items",
            "/p/:id/:what",
            "/p/mine/items",
            "/a.b/",
            "/all/.*",
            "/",
        ];
        let mappings = PathMappings::compile(&mappings.map(str::to_owned)).unwrap();
        for (path, expected) in [
            ("/p/1/items", Some("/p/:id/items")),
            ("/p/1/items/", Some("/p/:id/items")),
            ("/p/1/other", Some("/p/:id/:what")),
            ("/p/mine/items", Some("/p/mine/items")),
            ("/p/1/2/items", None),
            ("/a.b", Some("/a.b/")),
            ("/axb", None),
            ("/all/x/y", Some("/all/.*")),
            ("", Some("/")),
            ("/x", None),
        ] {
            assert_eq!(mappings.find(path).map(|name| &**name), expected, "{path}");
        }
    }
}
