//! A read-only JSON document that the steps of a request share.
//!
//! A [`serde_json::Value`] allocates for every name, string and container, which costs several times as much as reading the
//! text. A [`Document`] keeps all values in a few buffers instead. `serde_json` still reads the text, so both accept the same
//! input, with the same errors and the same limit of 128 levels.
//!
//! Every reader of a body finds the same values, or rejects the body. Validation and conversion use
//! [`LazyDocument::parsed`]. Expressions cannot reject, and so use [`LazyDocument::tolerant`]. Protocols forward only what
//! [`RawObject::parse_body`] accepts, all of which expressions can read.

#![warn(missing_docs)]

mod document;
mod lazy;
mod long_number;
mod parse;
mod raw_object;
mod rounded;
#[cfg(test)]
mod tests;
mod tolerant;
mod unambiguous;

pub use document::{Document, Node, View};
pub use lazy::LazyDocument;
pub use raw_object::{AmbiguousName, RawObject, is_similar_name};
pub use rounded::{RoundedNumbers, is_rounded, quote_rounded};
pub use unambiguous::BodyError;
