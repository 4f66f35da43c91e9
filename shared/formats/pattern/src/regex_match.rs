//! A regular expression match.

use std::ops::Range;

/// A match with its groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PatternMatch<'t> {
    text: &'t str,
    /// Byte ranges of the groups; the first is the whole match.
    groups: Box<[Option<(usize, usize)>]>,
}

impl<'t> PatternMatch<'t> {
    pub(super) fn linear(text: &'t str, found: &regex::Captures<'_>) -> Self {
        let groups = found
            .iter()
            .map(|group| group.map(|group| (group.start(), group.end())));
        Self {
            text,
            groups: groups.collect(),
        }
    }

    pub(super) fn backtracking(text: &'t str, found: &fancy_regex::Captures<'_, str>) -> Self {
        let groups = found
            .iter()
            .map(|group| group.map(|group| (group.start(), group.end())));
        Self {
            text,
            groups: groups.collect(),
        }
    }

    /// The bytes of the whole match.
    #[must_use]
    pub fn range(&self) -> Range<usize> {
        let (start, end) = self.groups.first().copied().flatten().unwrap_or((0, 0));
        start..end
    }

    /// Returns the text that a group matched; group 0 is the whole match. `None` if it has no part
    /// in the match, or does not exist.
    #[must_use]
    pub fn group(&self, position: usize) -> Option<&'t str> {
        let (start, end) = self.groups.get(position).copied().flatten()?;
        self.text.get(start..end)
    }

    /// Number of groups, the whole match included.
    #[must_use]
    pub fn group_count(&self) -> usize {
        self.groups.len()
    }
}
