//! Backups of the control plane: the whole replicated state as of one revision.
//!
//! The records of the state, in order, are cut into chunks that are named by their hash. Where a cut falls depends on
//! the records around it alone, so a small change leaves most chunks as they were: a later backup needs to hold only
//! the new ones and finds the rest in older files. A signed [`Index`] lists all chunks in order; it is what makes them
//! a backup.
//!
//! - [`Chunker`], [`records`]: records to chunks and back.
//! - [`Index`], [`SignedIndex`]: what the chunks are, vouched for by the keys that sign configuration.
//! - [`BackupWriter`], [`BackupFile`]: backups as files.

#![warn(missing_docs)]

mod chunk;
mod file;
mod index;

pub use chunk::{CHUNK_BYTES_MAX, Chunker, Record, chunk_id, records};
pub use file::{BackupFile, BackupWriter, FileError, find_chunk};
pub use index::{Index, IndexError, SignedIndex};

/// A BLAKE3-256 hash.
pub type Hash = [u8; 32];
