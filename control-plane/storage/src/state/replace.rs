//! Replacing all tables by those of a Raft snapshot.
//!
//! The new tables are built beside the old ones, made durable, and take over by one rename:
//!
//! ```text
//!   state/0000000007/                 serving
//!   state/incoming/                   being filled; removed by the next start
//!   state/0000000008/                 after the rename: the next start uses it
//! ```

use std::{path::PathBuf, sync::Arc};

use parking_lot::MutexGuard;
use rocksdb::{DB, FlushOptions, WriteBatch, WriteOptions};
use tidegate_state::Table;

use super::{
    Commit, families,
    generation::{self, Generation},
    rocks::RocksTables,
    tables::{Replacement, SealedReplacement},
};
use crate::{Error, LogPosition, durable};

/// Bytes gathered before they are written.
const BATCH_BYTES: usize = 4 << 20;

pub(super) struct RocksReplacement<'a> {
    tables: &'a RocksTables,
    path: PathBuf,
    db: DB,
    batch: WriteBatch,
    _installing: MutexGuard<'a, ()>,
}

impl RocksTables {
    pub(super) fn start_replacement<'a>(&'a self) -> Result<Box<dyn Replacement<'a> + 'a>, Error> {
        let installing = self.replacing.lock();
        let path = self.directory.join(generation::INCOMING);
        durable::remove_tree(&path)?;
        let db = generation::open_database(&path)?;
        Ok(Box::new(RocksReplacement {
            tables: self,
            path,
            db,
            batch: WriteBatch::default(),
            _installing: installing,
        }))
    }
}

impl RocksReplacement<'_> {
    fn write(&mut self) -> Result<(), Error> {
        let mut options = WriteOptions::default();
        // Nothing is lost when a crash interrupts this: the directory is started over.
        options.disable_wal(true);
        Ok(self
            .db
            .write_opt(std::mem::take(&mut self.batch), &options)?)
    }
}

impl<'a> Replacement<'a> for RocksReplacement<'a> {
    fn put(&mut self, table: Table, key: &[u8], value: &[u8]) -> Result<(), Error> {
        self.batch
            .put_cf(&generation::table_family(&self.db, table)?, key, value);
        if self.batch.size_in_bytes() >= BATCH_BYTES {
            self.write()?;
        }
        Ok(())
    }

    fn seal(
        mut self: Box<Self>,
        applied: Option<&LogPosition>,
        membership: Option<&[u8]>,
    ) -> Result<Box<dyn SealedReplacement + 'a>, Error> {
        if let Some(applied) = applied {
            let commit = Commit {
                writes: &[],
                applied,
                membership,
            };
            generation::put(&self.db, &mut self.batch, commit)?;
        }
        self.write()?;
        let mut options = FlushOptions::default();
        options.set_wait(true);
        for name in Table::ALL
            .into_iter()
            .map(Table::name)
            .chain([families::RAFT])
        {
            self.db
                .flush_cf_opt(&generation::family(&self.db, name)?, &options)?;
        }
        let Self {
            tables,
            path,
            db,
            _installing: installing,
            ..
        } = *self;
        drop(db);
        durable::sync_tree(&path)?;
        Ok(Box::new(SealedGeneration {
            tables,
            path,
            _installing: installing,
        }))
    }
}

struct SealedGeneration<'a> {
    tables: &'a RocksTables,
    path: PathBuf,
    _installing: MutexGuard<'a, ()>,
}

impl SealedReplacement for SealedGeneration<'_> {
    fn activate(self: Box<Self>) -> Result<(), Error> {
        let tables = self.tables;
        let number = tables.current.read().number() + 1;
        durable::rename(
            &self.path,
            &tables.directory.join(generation::file_name(number)),
        )?;
        crate::crash_point::reach("renamed");
        let new = Arc::new(Generation::open(&tables.directory, number)?);
        let old = std::mem::replace(&mut *tables.current.write(), new);
        old.retire();
        Ok(())
    }
}
