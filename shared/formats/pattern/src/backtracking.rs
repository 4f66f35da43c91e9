//! Backtracking matcher. It tries one start position at a time and checks the time limit in
//! between.

use std::time::Instant;

use fancy_regex::{Regex, RegexBuilder, RegexInput};

use super::java::LookaroundRange;
use super::limits::{
    BACKTRACKS_MAX, PROGRAM_BYTES_MAX, REPEATED_TEXT_BYTES_MAX, TIME_MAX,
    UNBOUNDED_LOOKAROUND_BACKTRACKS_MAX,
};
use super::{BACKTRACKING_TEXT_BYTES_MAX, MatchLimitError, PatternMatch, SOURCE_BYTES_MAX};

/// A compiled expression.
#[derive(Clone)]
pub(super) struct Backtracking {
    regex: Regex,
    /// Whether it can only match at the start of a text.
    is_anchored: bool,
    text_bytes_max: usize,
}

impl Backtracking {
    pub(super) fn compile(
        source: &str,
        is_anchored: bool,
        lookaround: LookaroundRange,
    ) -> Result<Self, String> {
        let backtracks = match lookaround {
            LookaroundRange::Bounded => BACKTRACKS_MAX,
            LookaroundRange::Unbounded | LookaroundRange::Repeated => {
                UNBOUNDED_LOOKAROUND_BACKTRACKS_MAX
            }
        };
        let regex = RegexBuilder::new(source)
            .backtrack_limit(backtracks)
            .delegate_size_limit(PROGRAM_BYTES_MAX)
            .delegate_dfa_size_limit(PROGRAM_BYTES_MAX)
            .max_prog_size(SOURCE_BYTES_MAX * 16)
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self {
            regex,
            is_anchored,
            text_bytes_max: match lookaround {
                LookaroundRange::Bounded | LookaroundRange::Unbounded => {
                    BACKTRACKING_TEXT_BYTES_MAX
                }
                LookaroundRange::Repeated => REPEATED_TEXT_BYTES_MAX,
            },
        })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = Option<&str>> {
        self.regex.capture_names()
    }
}

/// A search through one text.
pub(super) struct Search<'r, 't> {
    pattern: &'r Backtracking,
    text: &'t str,
    /// Where the next attempt starts; `None` when the search is over.
    next: Option<usize>,
    /// End of the previous match.
    last_end: Option<usize>,
    started: Instant,
}

impl<'r, 't> Search<'r, 't> {
    pub(super) fn new(pattern: &'r Backtracking, text: &'t str) -> Self {
        Self {
            pattern,
            text,
            next: Some(0),
            last_end: None,
            started: Instant::now(),
        }
    }

    /// The next match; after an error there is none.
    pub(super) fn next(&mut self) -> Result<Option<PatternMatch<'t>>, MatchLimitError> {
        let found = self.search();
        if found.is_err() {
            self.next = None;
        }
        found
    }

    fn search(&mut self) -> Result<Option<PatternMatch<'t>>, MatchLimitError> {
        if self.text.len() > self.pattern.text_bytes_max {
            return Err(MatchLimitError::InputTooLong);
        }
        while let Some(start) = self.next {
            self.next = self.next_start(start);
            if self.started.elapsed() > TIME_MAX {
                return Err(MatchLimitError::Backtracking);
            }
            let input = RegexInput::new(self.text).from_pos(start).anchored(true);
            // A compiled pattern can only fail by exceeding a limit.
            let found = self
                .pattern
                .regex
                .captures_input(input)
                .map_err(|_bounds| MatchLimitError::Backtracking)?;
            let Some(found) = found else {
                continue;
            };
            let found = PatternMatch::backtracking(self.text, &found);
            let range = found.range();
            // Skip an empty match directly after the previous match.
            if range.is_empty() && self.last_end == Some(range.end) {
                continue;
            }
            self.last_end = Some(range.end);
            if !range.is_empty() {
                self.next = (!self.pattern.is_anchored).then_some(range.end);
            }
            return Ok(Some(found));
        }
        Ok(None)
    }

    /// Returns the next start position after `start`.
    fn next_start(&self, start: usize) -> Option<usize> {
        if self.pattern.is_anchored {
            return None;
        }
        let character = self.text.get(start..)?.chars().next()?;
        Some(start + character.len_utf8())
    }
}
