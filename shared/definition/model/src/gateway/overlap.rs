//! Decides whether two matches can share a request.

use percent_encoding::percent_decode_str;

use super::{Match, PathMatch, ValueMatch};

impl Match {
    /// Returns whether a request may satisfy both. It errs towards `true`.
    #[must_use]
    pub fn may_intersect(&self, other: &Self) -> bool {
        let (paths, other_paths) = (Paths::of(&self.path), Paths::of(&other.path));
        let methods = self.method.as_ref().zip(other.method.as_ref());
        let overlap = |one: &Paths<'_>| {
            let mut others = other_paths.iter();
            others.any(|other| one.contain_start_of(other) || other.contain_start_of(one))
        };
        paths.iter().any(overlap)
            && methods.is_none_or(|(one, other)| one.eq_ignore_ascii_case(other))
            && !contradict(&self.headers, &other.headers, str::eq_ignore_ascii_case)
            && !contradict(&self.query, &other.query, |one, other| one == other)
    }
}

/// Returns whether both require different values for one name. In the Gateway API only the first condition on a name counts.
fn contradict(one: &[ValueMatch], other: &[ValueMatch], is_same: fn(&str, &str) -> bool) -> bool {
    one.iter().any(|named| {
        let firsts = [one, other]
            .map(|list| list.iter().find(|condition| is_same(&condition.name, &named.name)));
        matches!(firsts, [Some(one), Some(other)] if !one.regex && !other.regex && one.value != other.value)
    })
}

/// A superset of the paths that a [`PathMatch`] accepts. They are decoded, because an escape is only another spelling.
struct Paths<'a> {
    condition: &'a PathMatch,
    /// The shortest member, with which all others begin.
    start: Vec<u8>,
    ignore_case: bool,
}

impl<'a> Paths<'a> {
    /// Returns sets whose union is such a superset.
    fn of(condition: &'a PathMatch) -> Vec<Self> {
        let starting = |start: &str, ignore_case| Self {
            condition,
            start: percent_decode_str(start).collect(),
            ignore_case,
        };
        let PathMatch::Regex(whole) = condition else {
            return vec![starting(condition.literal_start(), false)];
        };
        // Converted Ingresses have this flag in every pattern.
        let pattern = whole.trim_prefix("(?i)");
        let (start, ignore_case) = (literal_start(pattern), pattern.len() < whole.len());
        let words = next_words(pattern, start).unwrap_or_default().split('|');
        words
            .map(|word| starting(&format!("{start}{word}"), ignore_case))
            .collect()
    }

    fn contain_start_of(&self, other: &Self) -> bool {
        let Some((start, rest)) = other.start.split_at_checked(self.start.len()) else {
            return false;
        };
        let has_start = if self.ignore_case || other.ignore_case {
            start.eq_ignore_ascii_case(&self.start)
        } else {
            *start == *self.start
        };
        has_start
            && match self.condition {
                PathMatch::Exact(_) => rest.is_empty(),
                PathMatch::Prefix(_) => rest.is_empty() || rest.starts_with(b"/"),
                PathMatch::Regex(_) => true,
            }
    }
}

impl PathMatch {
    /// Returns a text with which all its paths begin. That of a prefix has no final slash.
    #[must_use]
    pub fn literal_start(&self) -> &str {
        match self {
            Self::Exact(path) => path,
            Self::Prefix(path) => path.trim_end_matches('/'),
            Self::Regex(pattern) => literal_start(pattern),
        }
    }
}

/// Returns a text with which all matches of a regular expression begin, in every dialect.
#[must_use]
pub fn literal_start(pattern: &str) -> &str {
    if may_have_outer_alternative(pattern) {
        return "";
    }
    let pattern = pattern.trim_prefix('^');
    let rest = pattern.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "/-_".contains(c));
    // A repetition can make the last character optional, even after a `+`.
    let repeated = usize::from(rest.starts_with(['?', '*', '+', '{']));
    &pattern[..(pattern.len() - rest.len()).saturating_sub(repeated)]
}

/// Returns `a|b` if the group `(a|b)` must follow the literal `start` of a pattern.
fn next_words<'p>(pattern: &'p str, start: &str) -> Option<&'p str> {
    let group = pattern.trim_start_matches('^').strip_prefix(start)?;
    let (words, rest) = group.strip_prefix('(')?.split_once(')')?;
    let is_literal = |letter: char| letter.is_ascii_alphanumeric() || "/-_|".contains(letter);
    (words.chars().all(is_literal)
        && !rest.starts_with(['?', '*', '+', '{'])
        && !may_have_outer_alternative(pattern))
    .then_some(words)
}

/// A `|` counts as inside a group only between parentheses, with no escape or class before it.
fn may_have_outer_alternative(pattern: &str) -> bool {
    pattern.match_indices('|').any(|(position, _)| {
        let (before, after) = pattern.split_at(position);
        before.contains(['\\', '['])
            || before.matches('(').count() <= before.matches(')').count()
            || after.matches(')').count() <= after.matches('(').count()
    })
}
