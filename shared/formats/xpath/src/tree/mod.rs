//! Documents as flat node lists in document order. A node is an index, followed by its descendants.

mod document;
mod parse;

pub use document::{Declaration, Document, Kind, Name, Node, NodeRef, Str};
pub use parse::parse;
