//! Indexes that a node derives from the state and keeps in memory. They are never stored, and [`apply`](crate::apply())
//! never reads them.
//!
//! The storage records the keys of each commit in an [`IndexCache`]. Before [`DerivedIndex::of`] returns an index, it
//! refreshes the entries whose keys differ between the reader's state and the state that the index last described. An
//! index therefore matches its reader exactly, also if that is an older snapshot or the overlay of a dry run.

mod index;
mod inverted;
mod source;
#[cfg(test)]
mod tests;

pub use self::{index::DerivedIndex, inverted::InvertedIndex, source::Source};
pub use crate::index_cache::cache::{IndexCache, StateVersion, WriteLog};
