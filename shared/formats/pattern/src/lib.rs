//! Regular expressions in `java.util.regex` syntax, matched with bounded work.
//!
//! Patterns are compiled for a linear-time engine. Only those that it cannot express (lookaround,
//! backreferences, atomic groups, possessive quantifiers) use backtracking, with limits on input
//! length and attempts. Exceeding a limit returns an error instead of hanging a worker. The engine
//! is chosen at compile time.
//!
//! As in Java, `\d`, `\w` and `\s` match ASCII only. Unlike in Java, `$` matches only at the very
//! end, and a dot matches everything but a line feed.

#![warn(missing_docs)]

mod backtracking;
mod error;
mod java;
mod limits;
mod pattern;
mod regex_match;
mod replace;
#[cfg(test)]
mod tests;

pub use error::{MatchLimitError, PatternError};
pub use limits::{BACKTRACKING_TEXT_BYTES_MAX, SOURCE_BYTES_MAX};
pub use pattern::Pattern;
pub use regex_match::PatternMatch;
pub use replace::{ReplaceError, replace};
