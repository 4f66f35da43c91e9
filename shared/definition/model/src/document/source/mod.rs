//! Parses bytes into JSON values, with hard limits and a position for every error.

mod commented_expression;
mod error;
mod json;
mod limits;
mod line_index;
mod parse;
mod reindent;
mod scalar;
mod split_number;
mod yaml;

pub use limits::{DEPTH_MAX, SOURCE_BYTES_MAX, SourceOptions};
pub(super) use line_index::LineIndex;
pub(super) use parse::{Located, parse};
pub use reindent::reindent;
