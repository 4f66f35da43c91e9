//! Named resources: one implementation of keys, unique indexes, reads, writes and events for all their kinds.
//!
//! [`Applications`] and the kinds of [`AssetKind`](crate::AssetKind) have records and operations of their own, because
//! released logs contain them. Every other kind is a value of [`Documents`] and needs no code in this crate.
//!
//! Applications and assets keep their own records and operations, because released logs contain them. Every further kind is
//! a document with an ID, a name and secondary keys, which the state machine never parses. A put carries its kind's feature
//! level; the proposer checks it too, because an older node stops on an entry that it cannot decode. A document may name
//! owners, and is deleted with any of them, so a name that is used again inherits nothing.

mod kinds;
mod read;
#[cfg(test)]
mod tests;
pub(crate) mod write;

pub use kinds::{Applications, Documents};
pub use read::{Collection, NamedRecord};
