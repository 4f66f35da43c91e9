//! Allowed origins: exact names, patterns, or all.

use tidegate_pattern::{Pattern, PatternError};

use super::rules::ANY;

/// Allowed origins.
#[derive(Debug)]
pub(super) struct Origins {
    is_any: bool,
    names: Box<[String]>,
    patterns: Box<[Pattern]>,
    /// The text before and after a `*` that stands for labels of a host, in lower case.
    wildcards: Box<[(String, String)]>,
}

impl Origins {
    /// Compiles the entries. An entry containing `(`, `[` or `*` is also used as a pattern for the
    /// whole origin.
    ///
    /// # Errors
    /// Returns the index of an entry that is not a valid regular expression.
    pub(super) fn compile(entries: &[String]) -> Result<Self, (usize, PatternError)> {
        let is_pattern = |entry: &str| entry != ANY && entry.contains(['(', '[', '*']);
        let patterns = entries
            .iter()
            .enumerate()
            .filter(|(_, entry)| is_pattern(entry));
        let patterns = patterns.map(|(index, entry)| {
            Pattern::compile_whole(&format!("(?i){entry}")).map_err(|error| (index, error))
        });
        Ok(Self {
            is_any: entries.iter().any(|entry| entry == ANY),
            names: entries
                .iter()
                .filter(|entry| *entry != ANY)
                .cloned()
                .collect(),
            patterns: patterns.collect::<Result<_, _>>()?,
            wildcards: Box::default(),
        })
    }

    /// Compiles entries that are literal, except for a `*` in the host.
    pub(super) fn with_wildcards(entries: &[String]) -> Self {
        let (mut names, mut wildcards) = (Vec::new(), Vec::new());
        for entry in entries.iter().map(|entry| entry.to_ascii_lowercase()) {
            // Browsers omit the default port.
            let port = if entry.starts_with("https:") {
                ":443"
            } else {
                ":80"
            };
            let entry = entry.trim_suffix(port);
            match entry.split_once(ANY) {
                Some((start, end)) => wildcards.push((start.to_owned(), end.to_owned())),
                None => names.push(entry.to_owned()),
            }
        }
        Self {
            is_any: entries.iter().any(|entry| entry == ANY),
            names: names.into(),
            patterns: Box::default(),
            wildcards: wildcards.into(),
        }
    }

    pub(super) fn allow(&self, origin: &str) -> bool {
        self.is_any
            || self
                .names
                .iter()
                .any(|name| name.eq_ignore_ascii_case(origin))
            || self
                .patterns
                .iter()
                .any(|pattern| pattern.is_match(origin).unwrap_or(false))
            || self
                .wildcards
                .iter()
                .any(|(start, end)| has_labels_between(origin, start, end))
    }
}

fn has_labels_between(origin: &str, start: &str, end: &str) -> bool {
    let origin = origin.to_ascii_lowercase();
    let labels = origin.strip_circumfix(start, end);
    let is_of_host = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    labels.is_some_and(|labels| !labels.is_empty() && labels.bytes().all(is_of_host))
}
