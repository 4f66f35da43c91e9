//! Durable state of one control-plane node: the Raft log, the replicated tables and Raft snapshots.
//!
//! There are two RocksDB instances, so that a log fsync never waits for a table flush: `<data>/log`
//! ([`LogStore`]) and `<data>/state` ([`StateDb`]). Raft snapshots are plain files in
//! `<data>/snapshots` ([`SnapshotStore`]). This crate knows neither the replicated rules nor the
//! consensus protocol: log entries, log IDs and memberships are opaque bytes.
//!
//! All of them can also live in a [`MemoryDisk`], which supports fault injection.
//!
//! After a failed write or fsync the disk state is unknown, so the process aborts
//! ([`abort_process`]). Read errors are returned.

#![warn(missing_docs)]

mod crash_point;
mod durable;
mod error;
mod files;
mod log;
mod memory;
mod position;
mod raft_snapshot;
mod state;
mod storage;

pub use durable::{abort_process, free_bytes, set_abort_hook};
pub use error::Error;
pub use log::{
    Completion, LogBackend, LogChange, LogContent, LogLimits, LogReader, LogStats, LogStore,
    LogWriter, StoredEntries,
};
pub use memory::{MemoryDisk, Survivors};
pub use position::LogPosition;
pub use raft_snapshot::{
    IncomingSnapshot, RaftSnapshot, SNAPSHOT_CHUNK_BYTES_MAX, SnapshotChunk, SnapshotChunks,
    SnapshotStore,
};
pub use state::{Commit, Refill, StateDb, StateView};
pub use storage::{FreeBytes, Storage};
