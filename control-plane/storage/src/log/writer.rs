//! Makes the log durable: everything queued becomes one batch and one fsync.

use std::{
    fmt, io,
    path::Path,
    sync::{
        Arc,
        atomic::Ordering,
        mpsc::{Receiver, TryRecvError},
    },
    thread::{self, JoinHandle},
};

use bytes::Bytes;

use super::{Completion, backend::LogChange, store::LogStoreState};
use crate::{Error, LogPosition, durable};

/// Maximum number of commands in one batch; the rest waits for the next fsync.
const BATCH_LEN_MAX: usize = 1024;
/// Entry bytes at which a batch is closed, so that one fsync stays in the milliseconds.
const BATCH_BYTES_MAX: usize = 16 << 20;

/// One write to the log.
pub(super) enum Command {
    Append {
        generation: u64,
        first: u64,
        entries: Vec<Bytes>,
        committed: Option<Bytes>,
        done: Completion,
    },
    Vote {
        vote: Bytes,
        done: Completion,
    },
    Truncate {
        generation: u64,
        from: u64,
        done: Completion,
    },
    Purge {
        purged: LogPosition,
        done: Completion,
    },
}

impl Command {
    fn entry_bytes(&self) -> usize {
        match self {
            Self::Append { entries, .. } => entries.iter().map(Bytes::len).sum(),
            Self::Vote { .. } | Self::Truncate { .. } | Self::Purge { .. } => 0,
        }
    }

    /// Returns whether this write must be fsynced.
    ///
    /// A purge must be, because files are deleted right after it.
    fn needs_sync(&self) -> bool {
        match self {
            Self::Append { entries, .. } => !entries.is_empty(),
            Self::Vote { .. } | Self::Truncate { .. } | Self::Purge { .. } => true,
        }
    }

    fn changes(&self) -> impl Iterator<Item = LogChange<'_>> {
        let (change, committed) = match self {
            Self::Append {
                first,
                entries,
                committed,
                ..
            } => {
                let first = *first;
                (LogChange::Append { first, entries }, committed.as_ref())
            }
            Self::Vote { vote, .. } => (LogChange::Vote(vote), None),
            Self::Truncate { from, .. } => (LogChange::Truncate(*from), None),
            Self::Purge { purged, .. } => (LogChange::Purge(purged), None),
        };
        std::iter::once(change).chain(committed.map(LogChange::Committed))
    }
}

/// The half of the log that writes. A node runs it on a thread of its own, a simulation step by step.
pub struct LogWriter {
    shared: Arc<LogStoreState>,
    commands: Receiver<Command>,
}

impl fmt::Debug for LogWriter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("LogWriter").finish_non_exhaustive()
    }
}

impl LogWriter {
    pub(super) fn new(shared: Arc<LogStoreState>, commands: Receiver<Command>) -> Self {
        Self { shared, commands }
    }

    pub(super) fn start(self) -> Result<JoinHandle<()>, Error> {
        thread::Builder::new()
            .name("raft-log".to_owned())
            .spawn(move || self.run())
            .map_err(|source: io::Error| {
                durable::file_error("start the writer of", Path::new("raft log"))(source)
            })
    }

    /// Writes until the owner of the log is dropped and the queue is empty.
    fn run(self) {
        while let Ok(first) = self.commands.recv() {
            self.write_with(first);
        }
    }

    /// Writes the queued commands as one batch and runs their completions. Returns false if the
    /// queue is empty.
    pub fn write_queued(&self) -> bool {
        let first = self.commands.try_recv().ok();
        first.map(|first| self.write_with(first)).is_some()
    }

    fn write_with(&self, first: Command) {
        let group = self.gather(first);
        if let Err(error) = self.write(&group) {
            durable::abort_process("writing the raft log", &error);
        }
        for command in group {
            self.finish(command);
        }
    }

    /// Collects the queued commands, within the limits of one batch.
    fn gather(&self, first: Command) -> Vec<Command> {
        let mut bytes = first.entry_bytes();
        let mut group = vec![first];
        while group.len() < BATCH_LEN_MAX && bytes < BATCH_BYTES_MAX {
            match self.commands.try_recv() {
                Ok(command) => {
                    bytes += command.entry_bytes();
                    group.push(command);
                }
                Err(TryRecvError::Empty | TryRecvError::Disconnected) => break,
            }
        }
        group
    }

    fn write(&self, group: &[Command]) -> Result<(), Error> {
        let changes: Vec<_> = group.iter().flat_map(Command::changes).collect();
        let sync = group.iter().any(Command::needs_sync);
        self.shared.write_seq.fetch_add(1, Ordering::Relaxed);
        self.shared.backend.write(&changes, sync)?;
        self.shared.write_seq.fetch_add(1, Ordering::Relaxed);
        let entries = changes.iter().map(|change| match change {
            LogChange::Append { entries, .. } => entries.len() as u64,
            LogChange::Vote(_)
            | LogChange::Committed(_)
            | LogChange::Truncate(_)
            | LogChange::Purge(_) => 0,
        });
        self.shared
            .syncs
            .fetch_add(u64::from(sync), Ordering::Relaxed);
        self.shared
            .entries
            .fetch_add(entries.sum(), Ordering::Relaxed);
        Ok(())
    }

    /// Makes a durable command visible and runs its completion.
    fn finish(&self, command: Command) {
        match command {
            Command::Append {
                generation,
                first,
                entries,
                done,
                ..
            } => {
                let next = first + entries.len() as u64;
                if !entries.is_empty() {
                    self.shared.tail.write().written(generation, next);
                }
                done();
            }
            Command::Vote { vote, done } => {
                *self.shared.vote.write() = Some(vote);
                done();
            }
            Command::Truncate {
                generation,
                from,
                done,
            } => {
                self.shared.tail.write().written(generation, from);
                done();
            }
            Command::Purge { purged, done } => {
                if let Err(error) = self.shared.backend.reclaim(&purged) {
                    tracing::warn!(%error, "cannot reclaim the space of purged log entries");
                }
                done();
            }
        }
    }
}
