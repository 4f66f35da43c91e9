//! Splits a template into text and markup, and strips the white space around directives.

mod pieces;
mod whitespace;

pub(crate) use self::pieces::{DIRECTIVES, Kind, Piece, end_of_expression, pieces};
