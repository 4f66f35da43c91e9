//! Storage errors.

use std::{io, path::PathBuf};

/// A storage operation that failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// RocksDB reported an error: I/O, a full disk, or a failed checksum.
    #[error("database operation failed")]
    Database(#[from] rocksdb::Error),

    /// A file or directory of the data directory could not be used.
    #[error("cannot {action} {}", path.display())]
    File {
        /// The verb that failed, for example "open".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },

    /// Stored or received bytes are malformed.
    #[error("corrupt {what}: {detail}")]
    Corrupt {
        /// The thing that was read, for example "raft snapshot".
        what: &'static str,
        /// Description of the problem.
        detail: String,
    },

    /// Log entries must follow each other without a gap.
    #[error("log entry {found} does not follow the log, which needs entry {expected} next")]
    Gap {
        /// The index that had to come next.
        expected: u64,
        /// The index that came.
        found: u64,
    },

    /// A read of the whole state was cancelled, because the process is shutting down.
    #[error("the read was interrupted")]
    Interrupted,

    /// The log writer thread has stopped, because the process is shutting down.
    #[error("the log writer has stopped")]
    WriterStopped,
}

impl Error {
    pub(crate) fn corrupt(what: &'static str, detail: impl Into<String>) -> Self {
        Self::Corrupt {
            what,
            detail: detail.into(),
        }
    }

    /// Returns true if the disk is full, so a retry may succeed once space is freed.
    #[must_use]
    pub fn is_storage_full(&self) -> bool {
        matches!(self, Self::File { source, .. } if source.kind() == io::ErrorKind::StorageFull)
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        Self::other(error)
    }
}
