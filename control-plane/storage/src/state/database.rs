//! Opens the state database, commits to it and reads from it.

use std::{fmt, path::Path, sync::Arc};

use bytes::Bytes;
use tidegate_state::{Hash, ReadError, StateReader, Table, Write};

use super::{
    rocks::RocksTables,
    tables::{Replacement, Tables},
    view::StateView,
};
use crate::{Error, LogMark};

/// What applying a run of log entries changes, committed as one.
#[derive(Debug, Clone, Copy)]
pub struct Commit<'a> {
    /// Changes of the tables, in order; a later one for the same key wins.
    pub writes: &'a [Write],
    /// The last entry that was applied.
    pub applied: &'a LogMark,
    /// The membership, when one of the entries changed it; opaque here.
    pub membership: Option<&'a [u8]>,
}

/// A handle to the replicated tables; clones share them.
///
/// Reads through it see the newest commit; several reads that must agree use [`StateDb::snapshot`].
#[derive(Clone)]
pub struct StateDb {
    tables: Arc<dyn Tables>,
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
    /// Opens the tables below `directory`, creating empty ones when there are none.
    ///
    /// Finishes or undoes an installation that a crash interrupted.
    ///
    /// # Errors
    /// When the directory is in use by another process or cannot be written, or the tables are
    /// damaged.
    pub fn open(directory: &Path) -> Result<Self, Error> {
        Ok(Self::on(Arc::new(RocksTables::open(directory)?)))
    }

    pub(crate) fn on(tables: Arc<dyn Tables>) -> Self {
        Self { tables }
    }

    /// A view of this moment that later commits and installations do not change.
    #[must_use]
    pub fn snapshot(&self) -> StateView {
        StateView {
            tables: self.tables.view(),
        }
    }

    /// Commits one batch without an fsync: after a power cut the log applies it again.
    ///
    /// Only one caller may commit at a time, and not during an installation.
    ///
    /// # Errors
    /// Any error leaves open whether the batch is on disk: the process must end.
    pub fn commit(&self, commit: Commit<'_>) -> Result<(), Error> {
        self.tables.commit(commit)
    }

    /// Makes every commit so far durable and returns the last position it covers.
    ///
    /// # Errors
    /// Any error leaves open what is on disk: the process must end.
    pub fn sync(&self) -> Result<Option<LogMark>, Error> {
        let applied = self.tables.applied()?;
        self.tables.sync()?;
        Ok(applied)
    }

    /// Cancels reads of the whole state with [`Error::Interrupted`], now and later. A process that stops would otherwise wait for
    /// a Raft snapshot that nobody needs any more.
    pub fn interrupt(&self) {
        self.tables.interrupt();
    }

    /// The last applied position; none in an empty database.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn applied(&self) -> Result<Option<LogMark>, Error> {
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
