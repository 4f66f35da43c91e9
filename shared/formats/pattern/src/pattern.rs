//! A compiled regular expression and the choice of its engine.

use std::fmt;

use regex::RegexBuilder;

use crate::backtracking::{Backtracking, Search};
use crate::error::{MatchLimitError, PatternError};
use crate::java;
use crate::limits::{PROGRAM_BYTES_MAX, SOURCE_BYTES_MAX};
use crate::regex_match::PatternMatch;

/// A compiled regular expression.
#[derive(Clone)]
pub struct Pattern {
    source: Box<str>,
    engine: Engine,
}

/// How a pattern is anchored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Anchor {
    Unanchored,
    Start,
    Whole,
}

#[derive(Clone)]
enum Engine {
    Linear(regex::Regex),
    Backtracking(Box<Backtracking>),
}

impl fmt::Debug for Pattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_tuple("Pattern")
            .field(&self.source)
            .finish()
    }
}

impl Pattern {
    /// Compiles an unanchored pattern.
    ///
    /// # Errors
    /// The pattern is invalid or too long.
    pub fn compile(source: &str) -> Result<Self, PatternError> {
        Self::build(source, Anchor::Unanchored)
    }

    /// Compiles a pattern that must match at the start of the input.
    ///
    /// # Errors
    /// The pattern is invalid or too long.
    pub fn compile_prefix(source: &str) -> Result<Self, PatternError> {
        Self::compile_anchored(source, Anchor::Start)
    }

    /// Compiles a pattern that must match the whole input.
    ///
    /// # Errors
    /// The pattern is invalid or too long.
    pub fn compile_whole(source: &str) -> Result<Self, PatternError> {
        Self::compile_anchored(source, Anchor::Whole)
    }

    fn compile_anchored(source: &str, anchor: Anchor) -> Result<Self, PatternError> {
        // Validate the source on its own: `a)|(b` would become valid inside the group.
        Self::compile(source)?;
        Self::build(source, anchor)
    }

    fn build(source: &str, anchor: Anchor) -> Result<Self, PatternError> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(PatternError::TooLong);
        }
        let translated = java::translate(source).map_err(PatternError::Invalid)?;
        let text = match anchor {
            Anchor::Unanchored => translated.text,
            Anchor::Start => format!(r"\A(?:{})", translated.text),
            Anchor::Whole => format!(r"\A(?:{})\z", translated.text),
        };
        let engine = if translated.needs_backtracking {
            let is_anchored = anchor != Anchor::Unanchored;
            let regex = Backtracking::compile(&text, is_anchored, translated.lookaround);
            regex.map(|regex| Engine::Backtracking(Box::new(regex)))
        } else {
            let regex = RegexBuilder::new(&text)
                .size_limit(PROGRAM_BYTES_MAX)
                .dfa_size_limit(PROGRAM_BYTES_MAX)
                .build();
            regex.map(Engine::Linear).map_err(|error| error.to_string())
        };
        Ok(Self {
            source: source.into(),
            engine: engine.map_err(|error| PatternError::Invalid(last_line(&error)))?,
        })
    }

    /// The expression as it was written.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.source
    }

    /// Returns `true` if matching takes linear time and cannot fail.
    #[must_use]
    pub fn is_linear(&self) -> bool {
        matches!(self.engine, Engine::Linear(_))
    }

    /// Returns `true` if the pattern matches `text`.
    ///
    /// # Errors
    /// The search exceeded a limit.
    pub fn is_match(&self, text: &str) -> Result<bool, MatchLimitError> {
        match &self.engine {
            Engine::Linear(regex) => Ok(regex.is_match(text)),
            Engine::Backtracking(regex) => Ok(Search::new(regex, text).next()?.is_some()),
        }
    }

    /// Returns the first match, with its groups.
    ///
    /// # Errors
    /// The search exceeded a limit.
    pub fn find<'t>(&self, text: &'t str) -> Result<Option<PatternMatch<'t>>, MatchLimitError> {
        self.find_all(text).next().transpose()
    }

    /// Iterates over non-overlapping matches from left to right. Stops after the first error.
    pub fn find_all<'p, 't: 'p>(
        &'p self,
        text: &'t str,
    ) -> Box<dyn Iterator<Item = Result<PatternMatch<'t>, MatchLimitError>> + 'p> {
        match &self.engine {
            Engine::Linear(regex) => {
                let found = regex.captures_iter(text);
                Box::new(found.map(move |found| Ok(PatternMatch::linear(text, &found))))
            }
            Engine::Backtracking(regex) => {
                let mut search = Search::new(regex, text);
                Box::new(std::iter::from_fn(move || search.next().transpose()))
            }
        }
    }

    /// Splits `text` at matches into at most `limit` parts, the last of which is the remainder.
    ///
    /// # Errors
    /// The search exceeded a limit.
    pub fn split<'t>(&self, text: &'t str, limit: usize) -> Result<Vec<&'t str>, MatchLimitError> {
        let mut parts = Vec::new();
        let mut from = 0;
        for found in self.find_all(text) {
            if parts.len() + 1 >= limit {
                break;
            }
            let whole = found?.range();
            parts.push(&text[from..whole.start]);
            from = whole.end;
        }
        parts.push(&text[from..]);
        Ok(parts)
    }

    /// Returns the named groups with their indexes.
    pub fn names(&self) -> impl Iterator<Item = (usize, &str)> {
        self.groups()
            .enumerate()
            .filter_map(|(position, name)| Some((position, name?)))
    }

    /// Returns the number of groups, including the whole match.
    #[must_use]
    pub fn group_count(&self) -> usize {
        self.groups().count()
    }

    fn groups(&self) -> Box<dyn Iterator<Item = Option<&str>> + '_> {
        match &self.engine {
            Engine::Linear(regex) => Box::new(regex.capture_names()),
            Engine::Backtracking(regex) => Box::new(regex.names()),
        }
    }
}

/// Extracts the reason from the last line of a parser message; earlier lines quote the pattern.
fn last_line(message: &str) -> String {
    let line = message.lines().last().unwrap_or(message);
    line.trim_prefix("error: ").to_owned()
}
