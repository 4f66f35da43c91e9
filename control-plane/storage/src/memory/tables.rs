//! The replicated tables of one node in memory.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_state::{MemoryState, ReadError, StateReader, Table, Write};

use super::{Survivors, disk::Health};
use crate::{
    Commit, Error, LogPosition,
    state::{
        families,
        tables::{AppliedReader, Replacement, SealedReplacement, Tables, TablesView, Visit},
    },
};

/// Records read at a time when all are visited.
const PAGE: usize = 1024;

#[derive(Debug, Default)]
pub(super) struct MemoryTables {
    health: Arc<Health>,
    images: Mutex<Images>,
}

#[derive(Debug, Default)]
struct Images {
    /// Shared with the views of this moment.
    now: Arc<Image>,
    durable: Image,
    /// Commits that `durable` lacks.
    unsynced: Vec<OwnedCommit>,
}

#[derive(Debug, Clone, Default)]
struct Image {
    tables: MemoryState,
    applied: Option<LogPosition>,
    membership: Option<Bytes>,
}

#[derive(Debug, Clone)]
struct OwnedCommit {
    writes: Vec<Write>,
    applied: LogPosition,
    membership: Option<Bytes>,
}

impl Image {
    fn commit(&mut self, commit: OwnedCommit) {
        self.tables.commit(commit.writes);
        self.applied = Some(commit.applied);
        if let Some(membership) = commit.membership {
            self.membership = Some(membership);
        }
    }
}

impl MemoryTables {
    pub(super) fn on(health: Arc<Health>) -> Self {
        Self {
            health,
            images: Mutex::default(),
        }
    }

    pub(super) fn cut_power(&self, survivors: Survivors<'_>) {
        let images = &mut *self.images.lock();
        let mut unsynced = std::mem::take(&mut images.unsynced);
        unsynced.truncate(survivors(unsynced.len()));
        for commit in unsynced {
            images.durable.commit(commit);
        }
        images.now = Arc::new(images.durable.clone());
    }

    fn now(&self) -> Arc<Image> {
        Arc::clone(&self.images.lock().now)
    }
}

impl Tables for MemoryTables {
    fn view(&self) -> Box<dyn TablesView> {
        Box::new(View(self.now()))
    }

    fn commit(&self, commit: Commit<'_>) -> Result<(), Error> {
        self.health.check("state")?;
        let commit = OwnedCommit {
            writes: commit.writes.to_vec(),
            applied: commit.applied.clone(),
            membership: commit.membership.map(Bytes::copy_from_slice),
        };
        let images = &mut *self.images.lock();
        images.unsynced.push(commit.clone());
        Arc::make_mut(&mut images.now).commit(commit);
        Ok(())
    }

    /// Reads of everything are quick here.
    fn interrupt(&self) {}

    fn sync(&self) -> Result<(), Error> {
        self.health.check("state")?;
        let images = &mut *self.images.lock();
        for commit in images.unsynced.drain(..) {
            images.durable.commit(commit);
        }
        Ok(())
    }

    fn replace<'a>(&'a self) -> Result<Box<dyn Replacement<'a> + 'a>, Error> {
        Ok(Box::new(MemoryReplacement {
            tables: self,
            image: Image::default(),
        }))
    }
}

struct MemoryReplacement<'a> {
    tables: &'a MemoryTables,
    image: Image,
}

impl<'a> Replacement<'a> for MemoryReplacement<'a> {
    fn put(&mut self, table: Table, key: &[u8], value: &[u8]) -> Result<(), Error> {
        self.image.tables.commit(vec![Write {
            table,
            key: Bytes::copy_from_slice(key),
            value: Some(Bytes::copy_from_slice(value)),
        }]);
        Ok(())
    }

    fn seal(
        mut self: Box<Self>,
        applied: Option<&LogPosition>,
        membership: Option<&[u8]>,
    ) -> Result<Box<dyn SealedReplacement + 'a>, Error> {
        self.tables.health.check("state")?;
        self.image.applied = applied.cloned();
        self.image.membership = membership.map(Bytes::copy_from_slice);
        Ok(self)
    }
}

impl SealedReplacement for MemoryReplacement<'_> {
    fn activate(self: Box<Self>) -> Result<(), Error> {
        let images = &mut *self.tables.images.lock();
        images.unsynced.clear();
        images.durable = self.image.clone();
        images.now = Arc::new(self.image);
        Ok(())
    }
}

impl AppliedReader for MemoryTables {
    fn applied(&self) -> Result<Option<LogPosition>, Error> {
        Ok(self.now().applied.clone())
    }

    fn membership(&self) -> Result<Option<Bytes>, Error> {
        Ok(self.now().membership.clone())
    }
}

impl StateReader for MemoryTables {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.now().tables.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        self.now().tables.scan(table, prefix, after, limit)
    }
}

/// A moment that later commits do not change.
struct View(Arc<Image>);

impl TablesView for View {
    fn for_each(&self, visit: &mut Visit<'_>) -> Result<(), Error> {
        for table in Table::ALL {
            let mut after: Option<Bytes> = None;
            loop {
                let page = self.0.tables.scan(table, &[], after.as_deref(), PAGE);
                // Memory has no way to fail.
                let page = page.unwrap_or_default();
                for (key, value) in &page {
                    visit(families::number(table), key, value)?;
                }
                match page.into_iter().next_back() {
                    Some((key, _)) => after = Some(key),
                    None => break,
                }
            }
        }
        Ok(())
    }
}

impl AppliedReader for View {
    fn applied(&self) -> Result<Option<LogPosition>, Error> {
        Ok(self.0.applied.clone())
    }

    fn membership(&self) -> Result<Option<Bytes>, Error> {
        Ok(self.0.membership.clone())
    }
}

impl StateReader for View {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.0.tables.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        self.0.tables.scan(table, prefix, after, limit)
    }
}
