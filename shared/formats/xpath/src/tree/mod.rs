//! Documents as flat lists of nodes in document order: a node is a position, and the nodes below it follow it.

mod document;
mod parse;

pub use document::{Declaration, Document, Kind, Name, Node, NodeRef, Str};
pub use parse::parse;
