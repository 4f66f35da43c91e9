//! Storage backend of the Raft log.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;

use crate::{Error, LogPosition};

/// One change of the stored log.
#[derive(Debug, Clone, Copy)]
pub enum LogChange<'a> {
    /// Adds entries; the first has index `first`.
    Append {
        /// Index of the first entry.
        first: u64,
        /// The entries, without gaps.
        entries: &'a [Bytes],
    },
    /// Replaces the vote.
    Vote(&'a Bytes),
    /// Replaces the newest committed log ID.
    Committed(&'a Bytes),
    /// Removes every entry from this index on.
    Truncate(u64),
    /// Removes every entry up to and including this one.
    Purge(&'a LogPosition),
}

/// The content of a log when it is opened.
#[derive(Debug, Clone, Default)]
pub struct LogContent {
    /// Position of the last purged entry.
    pub purged: Option<LogPosition>,
    /// Indexes of the stored entries.
    pub entries: Option<RangeInclusive<u64>>,
    /// The vote.
    pub vote: Option<Bytes>,
    /// The newest committed log ID.
    pub committed: Option<Bytes>,
}

/// Stored entries in order, each with its index.
pub type StoredEntries<'a> = Box<dyn Iterator<Item = Result<(u64, Bytes), Error>> + 'a>;

/// Holds the log of one node. Written by one thread, read by any.
pub trait LogBackend: Send + Sync {
    /// Reads the log's content at startup.
    ///
    /// # Errors
    /// Fails if it is unreadable or corrupt.
    fn content(&self) -> Result<LogContent, Error>;

    /// The entries of `range`, as they are at the time of the call: later writes change nothing.
    ///
    /// # Errors
    /// When they cannot be read.
    fn entries(&self, range: Range<u64>) -> Result<StoredEntries<'_>, Error>;

    /// Approximate size of the entries of `range` on disk, in bytes; the newest ones may be
    /// missing.
    ///
    /// # Errors
    /// When the backend cannot estimate the size.
    fn size(&self, range: Range<u64>) -> Result<u64, Error>;

    /// Applies all changes atomically. With `sync` they and all earlier writes are durable.
    ///
    /// # Errors
    /// After any error the stored content is unknown, and the process must abort.
    fn write(&self, changes: &[LogChange<'_>], sync: bool) -> Result<(), Error>;

    /// Frees the space of purged entries now rather than eventually.
    ///
    /// # Errors
    /// An error changes nothing about the content.
    fn reclaim(&self, purged: &LogPosition) -> Result<(), Error>;
}
