//! The tables in RocksDB.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use rocksdb::{WriteBatch, WriteOptions};
use tidegate_state::{ReadError, StateReader, Table};

use super::{
    Commit,
    generation::{self, Generation},
    pinned::PinnedGeneration,
    read,
    tables::{AppliedReader, Replacement, Tables, TablesView},
};
use crate::{Error, LogPosition, durable};

pub(super) struct RocksTables {
    pub(super) directory: PathBuf,
    pub(super) current: RwLock<Arc<Generation>>,
    /// Held while a new generation is made; there is one installation at a time.
    pub(super) replacing: Mutex<()>,
}

impl RocksTables {
    pub(super) fn open(directory: &Path) -> Result<Self, Error> {
        durable::create_directory(directory)?;
        let current = generation::open_newest(directory)?;
        Ok(Self {
            directory: directory.to_owned(),
            current: RwLock::new(Arc::new(current)),
            replacing: Mutex::new(()),
        })
    }

    fn current(&self) -> Arc<Generation> {
        Arc::clone(&self.current.read())
    }
}

impl Tables for RocksTables {
    fn view(&self) -> Box<dyn TablesView> {
        Box::new(PinnedGeneration::of(self.current()))
    }

    fn commit(&self, commit: Commit<'_>) -> Result<(), Error> {
        let generation = self.current();
        let mut batch = WriteBatch::default();
        generation.put(&mut batch, commit)?;
        Ok(generation.db().write_opt(batch, &WriteOptions::default())?)
    }

    fn sync(&self) -> Result<(), Error> {
        Ok(self.current().db().flush_wal(true)?)
    }

    fn interrupt(&self) {
        self.current().interrupt();
    }

    fn replace<'a>(&'a self) -> Result<Box<dyn Replacement<'a> + 'a>, Error> {
        self.start_replacement()
    }
}

impl AppliedReader for RocksTables {
    fn applied(&self) -> Result<Option<LogPosition>, Error> {
        read::applied(self.current().db())
    }

    fn membership(&self) -> Result<Option<Bytes>, Error> {
        read::membership(self.current().db())
    }
}

impl StateReader for RocksTables {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        let generation = self.current();
        read::get(generation.db(), generation.reads(), table, key)
            .map_err(|error| ReadError::storage(table, error))
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        let generation = self.current();
        let scan = read::Scan {
            table,
            prefix,
            after,
            limit,
        };
        read::scan(generation.db(), rocksdb::ReadOptions::default(), &scan)
            .map_err(|error| ReadError::storage(table, error))
    }
}
