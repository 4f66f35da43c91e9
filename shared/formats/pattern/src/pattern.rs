//! A compiled regular expression and the choice of its engine.

use std::fmt;

use regex::RegexBuilder;

use crate::backtracking::{Backtracking, Search};
use crate::error::{PatternError, TooMuchWork};
use crate::found::Found;
use crate::java;
use crate::limits::{PROGRAM_BYTES_MAX, SOURCE_BYTES_MAX};

/// A compiled regular expression.
#[derive(Clone)]
pub struct Pattern {
    source: Box<str>,
    engine: Engine,
}

/// Where in a text an expression may match.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Anywhere,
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
    /// Compiles an expression that is searched for.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn compile(source: &str) -> Result<Self, PatternError> {
        Self::build(source, Place::Anywhere)
    }

    /// Compiles an expression that must match at the start of a text.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn beginning(source: &str) -> Result<Self, PatternError> {
        Self::enclosed(source, Place::Start)
    }

    /// Compiles an expression that must match a text as a whole.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn whole(source: &str) -> Result<Self, PatternError> {
        Self::enclosed(source, Place::Whole)
    }

    fn enclosed(source: &str, place: Place) -> Result<Self, PatternError> {
        // The source alone must be valid: `a)|(b` would be, inside of the group.
        Self::compile(source)?;
        Self::build(source, place)
    }

    fn build(source: &str, place: Place) -> Result<Self, PatternError> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(PatternError::TooLong);
        }
        let translated = java::translate(source).map_err(PatternError::Invalid)?;
        let text = match place {
            Place::Anywhere => translated.text,
            Place::Start => format!(r"\A(?:{})", translated.text),
            Place::Whole => format!(r"\A(?:{})\z", translated.text),
        };
        let engine = if translated.needs_backtracking {
            let is_anchored = place != Place::Anywhere;
            let regex = Backtracking::compile(&text, is_anchored, translated.reach);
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

    /// True if matching takes time in proportion to the text and cannot fail.
    #[must_use]
    pub fn is_linear(&self) -> bool {
        matches!(self.engine, Engine::Linear(_))
    }

    /// Whether the expression is found in `text`.
    ///
    /// # Errors
    /// The search went beyond its bounds.
    pub fn is_match(&self, text: &str) -> Result<bool, TooMuchWork> {
        match &self.engine {
            Engine::Linear(regex) => Ok(regex.is_match(text)),
            Engine::Backtracking(regex) => Ok(Search::new(regex, text).next()?.is_some()),
        }
    }

    /// The first place where the expression is found, with its groups.
    ///
    /// # Errors
    /// The search went beyond its bounds.
    pub fn find<'t>(&self, text: &'t str) -> Result<Option<Found<'t>>, TooMuchWork> {
        self.find_all(text).next().transpose()
    }

    /// Every place where the expression is found, from left to right, none within another. Ends with its first error.
    pub fn find_all<'p, 't: 'p>(
        &'p self,
        text: &'t str,
    ) -> Box<dyn Iterator<Item = Result<Found<'t>, TooMuchWork>> + 'p> {
        match &self.engine {
            Engine::Linear(regex) => {
                let found = regex.captures_iter(text);
                Box::new(found.map(move |found| Ok(Found::linear(text, &found))))
            }
            Engine::Backtracking(regex) => {
                let mut search = Search::new(regex, text);
                Box::new(std::iter::from_fn(move || search.next().transpose()))
            }
        }
    }

    /// The parts of `text` between the places where the expression is found, at most `most`; the last one is the rest.
    ///
    /// # Errors
    /// The search went beyond its bounds.
    pub fn split<'t>(&self, text: &'t str, most: usize) -> Result<Vec<&'t str>, TooMuchWork> {
        let mut parts = Vec::new();
        let mut from = 0;
        for found in self.find_all(text) {
            if parts.len() + 1 >= most {
                break;
            }
            let whole = found?.range();
            parts.push(&text[from..whole.start]);
            from = whole.end;
        }
        parts.push(&text[from..]);
        Ok(parts)
    }

    /// Names of groups with their positions.
    pub fn names(&self) -> impl Iterator<Item = (usize, &str)> {
        let names: Box<dyn Iterator<Item = Option<&str>>> = match &self.engine {
            Engine::Linear(regex) => Box::new(regex.capture_names()),
            Engine::Backtracking(regex) => Box::new(regex.names()),
        };
        names
            .enumerate()
            .filter_map(|(position, name)| Some((position, name?)))
    }
}

/// The parser's message ends with its reason; the lines before draw the expression.
fn last_line(message: &str) -> String {
    let line = message.lines().last().unwrap_or(message);
    line.strip_prefix("error: ").unwrap_or(line).to_owned()
}
