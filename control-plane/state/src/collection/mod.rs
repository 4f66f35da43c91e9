//! Named resources: one implementation of keys, unique indexes, reads, writes and events for all their kinds.
//!
//! [`Applications`] and the kinds of [`AssetKind`](crate::AssetKind) have records and operations of their own, because
//! released logs contain them. Every other kind is a value of [`Documents`] and needs no code in this crate.

mod kinds;
mod read;
#[cfg(test)]
mod tests;
pub(crate) mod write;

pub use kinds::{Applications, Documents};
pub use read::{Collection, NamedRecord};
