//! Opens the state database, commits to it and reads from it.

use std::{fmt, path::Path, sync::Arc};

use bytes::Bytes;
use tidegate_state::{Hash, ReadError, StateReader, Table, Write, derived::IndexCache};

use super::{
    rocks::RocksTables,
    tables::{Replacement, Tables},
    view::StateView,
};
use crate::{Error, LogPosition};

/// The changes of a run of log entries, committed atomically.
#[derive(Debug, Clone, Copy)]
pub struct Commit<'a> {
    /// Changes of the tables, in order; a later one for the same key wins.
    pub writes: &'a [Write],
    /// The last entry that was applied.
    pub applied: &'a LogPosition,
    /// The membership, when one of the entries changed it; opaque here.
    pub membership: Option<&'a [u8]>,
}

/// A handle to the replicated tables; clones share them.
///
/// Reads through it see the newest commit; several reads that must agree use [`StateDb::snapshot`].
#[derive(Clone)]
pub struct StateDb {
    tables: Arc<dyn Tables>,
    pub(super) indexes: Arc<IndexCache>,
}

impl fmt::Debug for StateDb {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("StateDb")
            .field("applied", &self.applied().ok().flatten())
            .finish_non_exhaustive()
    }
}

impl StateDb {
    /// Opens the tables under `directory`, creating empty ones if there are none.
    ///
    /// Completes or rolls back an installation that a crash interrupted.
    ///
    /// # Errors
    /// Fails if the directory is in use or not writable, or the tables are corrupt.
    pub fn open(directory: &Path) -> Result<Self, Error> {
        Ok(Self::on(Arc::new(RocksTables::open(directory)?)))
    }

    pub(crate) fn on(tables: Arc<dyn Tables>) -> Self {
        Self {
            tables,
            indexes: Arc::default(),
        }
    }

    /// Returns a point-in-time view, unaffected by later commits and installations.
    #[must_use]
    pub fn snapshot(&self) -> StateView {
        StateView {
            tables: self.tables.view(),
            indexes: Arc::clone(&self.indexes),
        }
    }

    /// Commits one batch without an fsync; after a power cut it is replayed from the log.
    ///
    /// Only one caller may commit at a time, and not during an installation.
    ///
    /// # Errors
    /// After any error the batch may or may not be on disk, and the process must abort.
    pub fn commit(&self, commit: Commit<'_>) -> Result<(), Error> {
        let before = self.applied()?.map_or(0, |applied| applied.index);
        self.indexes
            .record(before, commit.applied.index, commit.writes);
        self.tables.commit(commit)
    }

    /// Makes every commit so far durable and returns the last position covered.
    ///
    /// # Errors
    /// After any error the disk state is unknown, and the process must abort.
    pub fn sync(&self) -> Result<Option<LogPosition>, Error> {
        let applied = self.tables.applied()?;
        self.tables.sync()?;
        Ok(applied)
    }

    /// Cancels current and future full-state scans with [`Error::Interrupted`], so that shutdown
    /// does not wait for a Raft snapshot that is no longer needed.
    pub fn interrupt(&self) {
        self.tables.interrupt();
    }

    /// The last applied position; none in an empty database.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn applied(&self) -> Result<Option<LogPosition>, Error> {
        self.tables.applied()
    }

    /// The membership as of [`StateDb::applied`].
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn membership(&self) -> Result<Option<Bytes>, Error> {
        self.tables.membership()
    }

    /// BLAKE3 over every table in key order; equal on all nodes at the same applied position.
    ///
    /// Reads everything: for checks, not for a hot path.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn digest(&self) -> Result<Hash, Error> {
        self.snapshot().digest()
    }

    /// Starts to fill tables that replace the present ones.
    pub(crate) fn replace<'a>(&'a self) -> Result<Box<dyn Replacement<'a> + 'a>, Error> {
        self.tables.replace()
    }
}

impl StateReader for StateDb {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.tables.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        self.tables.scan(table, prefix, after, limit)
    }
}
