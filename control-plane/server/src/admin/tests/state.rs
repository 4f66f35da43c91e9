//! A state in memory that keeps derived indexes as a node does, and counts the records that are read.

use std::cell::Cell;

use bytes::Bytes;
use tidegate_state::{
    MemoryState, ReadError, StateReader, Table, Write,
    derived::{IndexCache, StateVersion},
};

#[derive(Default)]
pub(super) struct IndexedState {
    /// Reads of it build each index again.
    pub tables: MemoryState,
    pub reads: Cell<usize>,
    cache: IndexCache,
    revision: u64,
}

impl IndexedState {
    pub(super) fn commit(&mut self, writes: Vec<Write>) {
        self.cache.record(self.revision, self.revision + 1, &writes);
        self.revision += 1;
        self.tables.commit(writes);
    }
}

impl StateReader for IndexedState {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.reads.set(self.reads.get() + 1);
        self.tables.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        let found = self.tables.scan(table, prefix, after, limit)?;
        self.reads.set(self.reads.get() + found.len());
        Ok(found)
    }

    fn version(&self) -> Result<Option<StateVersion<'_>>, ReadError> {
        Ok(Some(StateVersion {
            cache: &self.cache,
            revision: self.revision,
            pending: Vec::new(),
        }))
    }
}
