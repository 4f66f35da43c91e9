//! Opens the log and queues its writes.

use std::{
    fmt,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
        mpsc::{self, SyncSender},
    },
    thread::JoinHandle,
};

use bytes::Bytes;
use parking_lot::RwLock;

use super::{
    backend::LogBackend,
    limits::{LogLimits, LogStats},
    reader::LogReader,
    rocks::RocksLog,
    tail::Tail,
    writer::{Command, LogWriter},
};
use crate::{Error, LogPosition};

/// Runs on the writer thread after the write it belongs to is durable; it must not block.
pub type Completion = Box<dyn FnOnce() + Send>;

/// State shared by the owner, the readers and the writer thread.
pub(super) struct LogStoreState {
    pub(super) backend: Box<dyn LogBackend>,
    pub(super) tail: RwLock<Tail>,
    pub(super) vote: RwLock<Option<Bytes>>,
    pub(super) committed: RwLock<Option<Bytes>>,
    pub(super) syncs: AtomicU64,
    pub(super) entries: AtomicU64,
    /// Incremented before and after each write, so it is odd while one is in progress.
    pub(super) write_seq: AtomicU64,
}

impl LogStoreState {
    pub(super) fn stats(&self) -> LogStats {
        LogStats {
            syncs: self.syncs.load(Ordering::Relaxed),
            entries: self.entries.load(Ordering::Relaxed),
        }
    }
}

/// The writing side of the Raft log; there is exactly one per node.
///
/// Dropping it flushes the queue and stops the writer thread.
pub struct LogStore {
    pub(super) shared: Arc<LogStoreState>,
    /// Committed log ID to write with the next append.
    committed: Option<Bytes>,
    queue: Option<SyncSender<Command>>,
    writer: Option<JoinHandle<()>>,
}

impl fmt::Debug for LogStore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("LogStore")
            .field("stats", &self.shared.stats())
            .finish()
    }
}

impl LogStore {
    /// Opens the log in `directory`, creating an empty one if there is none.
    ///
    /// # Errors
    /// Fails if the directory is in use or not writable, or if anything but a torn last record is
    /// corrupt: dropping acknowledged entries would break the quorum.
    pub fn open(directory: &Path, limits: LogLimits) -> Result<Self, Error> {
        let (mut log, writer) = Self::with_backend(Box::new(RocksLog::open(directory)?), limits)?;
        log.writer = Some(writer.start()?);
        Ok(log)
    }

    /// Opens the log that `backend` holds. Nothing is written until the returned writer is driven.
    ///
    /// # Errors
    /// When the content cannot be read.
    pub fn with_backend(
        backend: Box<dyn LogBackend>,
        limits: LogLimits,
    ) -> Result<(Self, LogWriter), Error> {
        let content = backend.content()?;
        let tail = Tail::recovered(content.purged, content.entries, limits.cache_bytes_max);
        let shared = Arc::new(LogStoreState {
            backend,
            tail: RwLock::new(tail),
            vote: RwLock::new(content.vote),
            committed: RwLock::new(content.committed),
            syncs: AtomicU64::new(0),
            entries: AtomicU64::new(0),
            write_seq: AtomicU64::new(0),
        });
        let (queue, commands) = mpsc::sync_channel(limits.queue_len_max);
        let writer = LogWriter::new(Arc::clone(&shared), commands);
        let log = Self {
            shared,
            committed: None,
            queue: Some(queue),
            writer: None,
        };
        Ok((log, writer))
    }

    /// A handle that reads; cheap to clone.
    #[must_use]
    pub fn reader(&self) -> LogReader {
        LogReader {
            shared: Arc::clone(&self.shared),
        }
    }

    /// Appends `entries`, the first of which has index `first`; `done` runs when they are durable.
    ///
    /// An empty log that was never purged takes any index for its first entry.
    ///
    /// # Errors
    /// [`Error::Gap`] when `first` does not follow the log, [`Error::WriterStopped`] at shutdown.
    pub fn append(
        &mut self,
        first: u64,
        entries: Vec<Bytes>,
        done: Completion,
    ) -> Result<(), Error> {
        let generation = self.shared.tail.write().append(first, &entries)?;
        let committed = self.committed.take();
        self.send(Command::Append {
            generation,
            first,
            entries,
            committed,
            done,
        })
    }

    /// Replaces the vote; `done` runs when it is durable, and only then readers see it.
    ///
    /// # Errors
    /// [`Error::WriterStopped`] at shutdown.
    pub fn save_vote(&mut self, vote: Bytes, done: Completion) -> Result<(), Error> {
        self.send(Command::Vote { vote, done })
    }

    /// Saves the newest committed log ID as a hint for the next start. Readers see it at once; it
    /// is written with the next append, after all entries that it covers.
    pub fn save_committed(&mut self, committed: Bytes) {
        *self.shared.committed.write() = Some(committed.clone());
        self.committed = Some(committed);
    }

    /// Removes every entry from index `from` on.
    ///
    /// # Errors
    /// [`Error::WriterStopped`] at shutdown.
    pub fn truncate(&mut self, from: u64, done: Completion) -> Result<(), Error> {
        let generation = self.shared.tail.write().truncate(from);
        self.send(Command::Truncate {
            generation,
            from,
            done,
        })
    }

    /// Removes every entry up to and including `purged`.
    ///
    /// The log may end before that entry, as after a Raft snapshot was installed. It then continues
    /// right after it.
    ///
    /// # Errors
    /// [`Error::WriterStopped`] at shutdown.
    pub fn purge(&mut self, purged: LogPosition, done: Completion) -> Result<(), Error> {
        if !self.shared.tail.write().purge(&purged) {
            done();
            return Ok(());
        }
        self.send(Command::Purge { purged, done })
    }

    fn send(&self, command: Command) -> Result<(), Error> {
        let queue = self.queue.as_ref().ok_or(Error::WriterStopped)?;
        queue.send(command).map_err(|_stopped| Error::WriterStopped)
    }
}

impl Drop for LogStore {
    fn drop(&mut self) {
        drop(self.queue.take());
        if let Some(writer) = self.writer.take()
            && writer.join().is_err()
        {
            tracing::error!("log writer thread panicked");
        }
    }
}
