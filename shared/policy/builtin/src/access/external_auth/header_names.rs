//! Lists of header names, in which an entry such as `X-Auth-*` stands for all names with that prefix.

use http::{HeaderMap, HeaderName};
use tidegate_policy::{ConfigError, are_lookalike_names};

const HEADER_NAMES_MAX: usize = 64;

pub(super) fn header_names(
    names: Option<Vec<String>>,
    path: &str,
) -> Result<Vec<HeaderName>, ConfigError> {
    let names = names.unwrap_or_default();
    if names.len() > HEADER_NAMES_MAX {
        return Err(ConfigError::new(
            path,
            format!("{} names", names.len()),
            format!("at most {HEADER_NAMES_MAX}"),
        ));
    }
    let mut parsed = Vec::new();
    for (index, name) in names.iter().enumerate() {
        let invalid = |_error| {
            ConfigError::new(
                format!("{path}[{index}]"),
                format!("{name:?}"),
                "a header name",
            )
        };
        let name: HeaderName = name.trim().parse().map_err(invalid)?;
        if !parsed.contains(&name) {
            parsed.push(name);
        }
    }
    Ok(parsed)
}

/// Returns the prefix for which an entry stands, unless it is a plain name or another pattern, such as `X-Auth-.*`.
pub(super) fn prefix(entry: &str) -> Option<&str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    entry
        .strip_suffix('*')
        .filter(|prefix| !prefix.is_empty() && prefix.chars().all(is_plain))
}

/// Returns whether `list` has `name`, or its prefix in any spelling.
pub(super) fn is_listed(list: &[HeaderName], name: &HeaderName) -> bool {
    list.iter().any(|entry| match prefix(entry.as_str()) {
        Some(prefix) => {
            let start = name.as_str().get(..prefix.len()).unwrap_or_default();
            are_lookalike_names(start.as_bytes(), prefix.as_bytes())
        }
        None => entry == name,
    })
}

/// Returns `list`, with the names in `headers` that its prefixes stand for.
pub(super) fn expanded(list: &[HeaderName], headers: &HeaderMap) -> Vec<HeaderName> {
    let matched = headers
        .keys()
        .filter(|name| is_listed(list, name) && !list.contains(name));
    list.iter().chain(matched).cloned().collect()
}
