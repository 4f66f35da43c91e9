//! The audit log: records of changes, each hashed together with the hash of its predecessor.

mod read;
mod record;
#[cfg(test)]
mod tests;
mod verify;

pub(crate) use self::record::{Head, actor_key, chain, index_keys, record_key};
pub use self::{
    read::{Subject, actor_bytes, records, records_after},
    record::{AuditEntry, AuditRecord, StoredRecord},
    verify::{Anchor, Damage, Verification, verify},
};
