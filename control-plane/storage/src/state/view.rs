//! A point-in-time view of the tables.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use tidegate_state::{
    Digest, Hash, ReadError, StateReader, Table,
    derived::{IndexCache, StateVersion},
};

use super::{
    families,
    tables::{TablesView, Visit},
};
use crate::{Error, LogPosition};

/// The tables as they were at one moment.
///
/// It keeps old versions on disk alive, so it should live for one request or one Raft snapshot,
/// not for the life of the process.
pub struct StateView {
    pub(super) tables: Box<dyn TablesView>,
    pub(super) indexes: Arc<IndexCache>,
}

impl fmt::Debug for StateView {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("StateView")
            .field("applied", &self.applied().ok().flatten())
            .finish_non_exhaustive()
    }
}

impl StateView {
    /// The last position applied in this view; none in an empty database.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn applied(&self) -> Result<Option<LogPosition>, Error> {
        self.tables.applied()
    }

    /// The membership as of [`StateView::applied`].
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn membership(&self) -> Result<Option<Bytes>, Error> {
        self.tables.membership()
    }

    /// BLAKE3 over every table in key order; equal on all nodes at the same applied position.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn digest(&self) -> Result<Hash, Error> {
        let mut digest = Digest::default();
        self.for_each(&mut |number, key, value| {
            let table = families::table(number);
            let table = table.ok_or_else(|| Error::corrupt("state", "unknown table number"))?;
            digest.add(table, key, value);
            Ok(())
        })?;
        Ok(digest.finish())
    }

    /// Calls `visit` with the number of the table, key and value of every record, in the order of digests.
    ///
    /// # Errors
    /// Fails when the database cannot be read, or `visit` does.
    pub fn visit_records<E: From<Error>>(
        &self,
        mut visit: impl FnMut(u8, &[u8], &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut failure = None;
        let visited = self.for_each(&mut |table, key, value| {
            visit(table, key, value).map_err(|error| {
                failure = Some(error);
                Error::corrupt("state", "the visitor failed")
            })
        });
        match failure {
            Some(error) => Err(error),
            None => Ok(visited?),
        }
    }

    /// Calls `visit` with every key and value of every table, in the order of digests.
    pub(crate) fn for_each(&self, visit: &mut Visit<'_>) -> Result<(), Error> {
        self.tables.for_each(visit)
    }
}

impl StateReader for StateView {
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

    fn version(&self) -> Result<Option<StateVersion<'_>>, ReadError> {
        let applied = self
            .applied()
            .map_err(|error| ReadError::storage(Table::Meta, error))?;
        Ok(applied.map(|applied| StateVersion {
            cache: &self.indexes,
            revision: applied.index,
            pending: Vec::new(),
        }))
    }
}
