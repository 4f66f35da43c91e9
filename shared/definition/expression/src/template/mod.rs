//! Templates (text with embedded expressions) and conditions.
//!
//! A template that is a single expression keeps the type of its value. Any other template evaluates
//! to text, in which null is empty.

mod affirmed;
mod comparisons;
mod compiled;
mod condition;
mod document;
mod entries;
mod literals;
mod path_words;
mod split;
#[cfg(test)]
mod tests;
mod url;

pub use affirmed::AffirmedTest;
pub use comparisons::Comparison;
pub use compiled::{EvaluatedPart, Piece, Template};
pub use condition::{Condition, ConditionEffect, TargetUse};
pub use document::{Escaper, Escaping};
pub use entries::EntryReads;
