//! Allowed origins: exact names, patterns, or all.

use tidegate_pattern::{Pattern, PatternError};

use super::rules::ANY;

/// Allowed origins.
#[derive(Debug)]
pub(super) struct Origins {
    is_any: bool,
    names: Box<[String]>,
    patterns: Box<[Pattern]>,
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
        })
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
    }
}
