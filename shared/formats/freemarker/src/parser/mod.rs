//! Parses the pieces of a template into its tree.

mod blocks;
mod directives;

pub(crate) use self::blocks::parse;
