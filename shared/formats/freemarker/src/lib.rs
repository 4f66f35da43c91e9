//! A subset of FreeMarker 2.3.32: its expressions, most built-ins, and the directives that need no macros or other files.
//!
//! A template is compiled once; what is not in the subset is refused then, by its name. Rendering is
//! bounded in steps and output. Null is a missing value, as in FreeMarker: printing one is an error,
//! `!` gives a default and `??` asks. Numbers are printed without grouping unless a format asks for it.

#![warn(missing_docs)]

mod apply;
mod builtins;
mod date;
mod directives;
mod error;
mod evaluate;
mod expression;
mod formats;
mod lexer;
mod limits;
mod needs;
mod number;
mod number_format;
mod objects;
mod parser;
mod render;
mod search;
mod sequences;
mod signatures;
mod strings;
mod template;
#[cfg(test)]
mod tests;
mod tokens;
mod tree;
mod whitespace;

pub use error::{RenderError, SyntaxError};
pub use template::Template;
