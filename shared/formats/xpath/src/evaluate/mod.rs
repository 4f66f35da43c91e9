//! Evaluates expressions and their function calls.

mod call;
mod expression;

pub use self::expression::{Context, Environment, axis_nodes, test_matches};
