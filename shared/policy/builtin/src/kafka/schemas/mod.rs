//! Decodes the keys and values of records with their schemas, once for all steps.
//!
//! A step never blocks. A lookup that misses the cache is queued and leaves the record undecided; [`prepare`] then
//! queries the registry, and the steps see the batch again.

mod cache;
mod error;
mod frame;
mod misses;
mod registries;
mod schema;
mod subjects;
#[cfg(test)]
mod tests;
mod watermarks;

pub(crate) use error::DecodeError;
pub(crate) use frame::Frame;
pub(crate) use registries::{decoded, prepare, registry};
pub(crate) use schema::Schema;
pub use schema::SchemaFormat;
