//! A subset of FreeMarker 2.3.32: its expressions, most built-ins, and the directives that need no
//! macros or other files.
//!
//! A template is compiled once, and unsupported features are rejected by name at that point.
//! Rendering is bounded in steps and output size. As in FreeMarker, null is a missing value:
//! printing it is an error, `!` supplies a default and `??` tests for it. Numbers are printed
//! without grouping unless a format specifies it.

#![warn(missing_docs)]

mod apply;
mod arguments;
mod builtins;
mod date;
mod equality;
mod error;
mod escaping;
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
mod strings;
mod template;
#[cfg(test)]
mod tests;
mod tree;
mod type_error;

pub use error::{RenderError, SyntaxError};
pub use template::Template;
