//! Documents with the ranges of their values, and their references.

mod inventory;
mod lines;
mod loader;
mod resolve;
mod scalar;
mod source;

pub(crate) use inventory::Inventory;
pub(crate) use source::{Document, IssueKind};
