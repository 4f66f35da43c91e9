//! Regular expressions as definitions write them: the syntax of `java.util.regex`, matched with bounded work.
//!
//! An expression is compiled for an engine that takes time in proportion to the text, whatever the text is. Only one that
//! this engine cannot express, with lookaround, backreferences, atomic groups or possessive quantifiers, is matched by
//! backtracking: on texts of limited length, with a limited number of attempts. What goes beyond is an error with a name,
//! never a worker that hangs. Which engine it is, is known when the expression is compiled.
//!
//! As in Java `\d`, `\w` and `\s` stand for ASCII characters. Unlike there, `$` is the very end of the text, and a dot is
//! every character but a line feed.

#![warn(missing_docs)]

mod backtracking;
mod error;
mod found;
mod java;
mod limits;
mod pattern;
mod replace;
#[cfg(test)]
mod tests;

pub use error::{PatternError, TooMuchWork};
pub use found::Found;
pub use limits::{BACKTRACKING_TEXT_BYTES_MAX, SOURCE_BYTES_MAX};
pub use pattern::Pattern;
pub use replace::{ReplaceError, replace};
