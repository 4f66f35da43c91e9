//! Text with embedded expressions, and conditions made of it.
//!
//! A text that is one whole expression keeps the type of its value; any other text with expressions
//! evaluates to text, in which null contributes nothing.

mod compiled;
mod condition;
mod split;
#[cfg(test)]
mod tests;

pub use compiled::{Piece, Template};
pub use condition::Condition;
