//! The local cache: an edge restarts from it when no control plane answers.
//!
//! Two slots, each one full view and the deltas after it; a pointer names the newer slot. Small
//! changes append to the slot in use; a new full copy goes to the other one. Nothing here is
//! trusted because it was written by this edge: at boot every record passes the verification a
//! stream would. The floor, sealed apart, says what was active, so that older content is never
//! run again.
//!
//! Write order: blocks, fsync, manifest, fsync, pointer rename, fsync of the directory; the floor
//! only when the view becomes active.

mod boot;
pub(crate) mod disk;
mod error;
mod key_store;
mod layout;
mod probation;
mod record;
mod seal;
mod sealed_file;
mod slot;
mod store;
#[cfg(test)]
mod tests;
mod writer;

pub(crate) use self::{
    boot::Boot,
    error::StoreError,
    probation::{Withheld, Withholding},
    store::Cache,
    writer::{CacheWriter, Part},
};
