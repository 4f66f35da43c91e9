//! Parses expressions.

mod grammar;
mod tokens;

pub(crate) use self::grammar::{Parser, parse_expression};
