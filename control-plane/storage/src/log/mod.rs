//! The Raft log, the vote and the purge mark of one node.
//!
//! ```text
//!  append, vote, truncate, purge          readers (replication, apply)
//!        │  memory first                        │
//!        ▼                                      ▼
//!   [ Tail: newest entries ] ◄──────────── LogReader ──► LogBackend: RocksDB
//!        │  bounded queue                                   ▲
//!        ▼                                                  │ one WriteBatch, one fsync
//!   [ writer thread ] ──────────────────────────────────────┘ then the completions
//! ```
//!
//! An entry is readable as soon as `append` returns and durable when its completion runs. All
//! writes pass through one queue, so a vote is never durable before an entry queued ahead of it.

mod backend;
mod limits;
#[cfg(test)]
mod model_tests;
mod reader;
mod rocks;
mod store;
mod tail;
#[cfg(test)]
mod tests;
mod writer;

pub use self::{
    backend::{LogBackend, LogChange, LogContent, StoredEntries},
    reader::LogReader,
    writer::LogWriter,
};
pub use limits::{LogLimits, LogStats};
pub use store::{Completion, LogStore};
