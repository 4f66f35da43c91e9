//! A RocksDB snapshot of one generation.

use std::sync::Arc;

use bytes::Bytes;
use rocksdb::{DB, ReadOptions, Snapshot};
use self_cell::self_cell;
use tidegate_state::{ReadError, StateReader, Table};

use super::{
    families,
    generation::{self, Generation},
    read,
    tables::{AppliedReader, TablesView, Visit},
};
use crate::{Error, LogPosition};

self_cell!(
    struct Pinned {
        owner: Arc<Generation>,
        #[covariant]
        dependent: Snapshot,
    }
);

/// One generation at a point in time.
pub(super) struct PinnedGeneration {
    /// Read options bound to the snapshot.
    reads: ReadOptions,
    pinned: Pinned,
}

impl PinnedGeneration {
    pub(super) fn of(generation: Arc<Generation>) -> Self {
        let pinned = Pinned::new(generation, |generation| generation.db().snapshot());
        Self {
            reads: options(&pinned),
            pinned,
        }
    }

    fn raft_value(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let family = generation::family(self.db(), families::RAFT)?;
        let found = self.db().get_cf_opt(&family, key, &self.reads)?;
        Ok(found.map(Bytes::from))
    }

    fn db(&self) -> &DB {
        self.pinned.borrow_owner().db()
    }
}

/// Creates read options bound to a snapshot.
fn options(pinned: &Pinned) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_snapshot(pinned.borrow_dependent());
    options
}

impl AppliedReader for PinnedGeneration {
    fn applied(&self) -> Result<Option<LogPosition>, Error> {
        let value = self.raft_value(families::APPLIED)?;
        value.as_ref().map(LogPosition::decode).transpose()
    }

    fn membership(&self) -> Result<Option<Bytes>, Error> {
        self.raft_value(families::MEMBERSHIP)
    }
}

impl TablesView for PinnedGeneration {
    fn for_each(&self, visit: &mut Visit<'_>) -> Result<(), Error> {
        for table in Table::ALL {
            let family = generation::table_family(self.db(), table)?;
            let mut options = options(&self.pinned);
            // A pass over everything must not push the hot blocks out of the cache.
            options.fill_cache(false);
            let mut iterator = self.db().raw_iterator_cf_opt(&family, options);
            iterator.seek_to_first();
            while let Some((key, value)) = iterator.item() {
                if self.pinned.borrow_owner().is_interrupted() {
                    return Err(Error::Interrupted);
                }
                visit(families::number(table), key, value)?;
                iterator.next();
            }
            iterator.status()?;
        }
        Ok(())
    }
}

impl StateReader for PinnedGeneration {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        read::get(self.db(), &self.reads, table, key)
            .map_err(|error| ReadError::storage(table, error))
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        let scan = read::Scan {
            table,
            prefix,
            after,
            limit,
        };
        read::scan(self.db(), options(&self.pinned), &scan)
            .map_err(|error| ReadError::storage(table, error))
    }
}
