//! Stores the items that `tidegate migrate` has translated from Gravitee, one for each call.
//!
//! An `Importer` knows one kind of object. The `driver` decides which of its methods run, from the object's `record`, which
//! is written in the same transaction as the object. The record has a digest of the item and one of the object, so a later
//! run can tell a change in Gravitee from an edit here. An edit is kept, but access that Gravitee withdraws is always withdrawn.

#![allow(missing_debug_implementations, reason = "only a node uses this crate")]

mod apis;
mod consumers;
mod driver;
mod grants;
mod identity;
mod importer;
mod objects;
mod record;
mod service;
#[cfg(test)]
mod testing;

pub use service::MigrationService;
