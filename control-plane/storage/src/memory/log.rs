//! The log of one node in memory.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;

use super::{Survivors, disk::Health};
use crate::{
    Error, LogPosition,
    log::{LogBackend, LogChange, LogContent, StoredEntries},
};

#[derive(Debug, Default)]
pub(super) struct MemoryLog {
    health: Arc<Health>,
    images: Mutex<Images>,
}

#[derive(Debug, Default)]
struct Images {
    now: Image,
    durable: Image,
    /// Batches that `durable` lacks.
    unsynced: Vec<Vec<OwnedChange>>,
}

#[derive(Debug, Clone, Default)]
struct Image {
    entries: BTreeMap<u64, Bytes>,
    purged: Option<LogPosition>,
    vote: Option<Bytes>,
    committed: Option<Bytes>,
}

#[derive(Debug, Clone)]
enum OwnedChange {
    Append(u64, Vec<Bytes>),
    Vote(Bytes),
    Committed(Bytes),
    Truncate(u64),
    Purge(LogPosition),
}

impl From<&LogChange<'_>> for OwnedChange {
    fn from(change: &LogChange<'_>) -> Self {
        match *change {
            LogChange::Append { first, entries } => Self::Append(first, entries.to_vec()),
            LogChange::Vote(vote) => Self::Vote(vote.clone()),
            LogChange::Committed(committed) => Self::Committed(committed.clone()),
            LogChange::Truncate(from) => Self::Truncate(from),
            LogChange::Purge(purged) => Self::Purge(purged.clone()),
        }
    }
}

impl Image {
    fn apply(&mut self, change: &OwnedChange) {
        match change {
            OwnedChange::Append(first, entries) => {
                self.entries.extend((*first..).zip(entries.iter().cloned()));
            }
            OwnedChange::Vote(vote) => self.vote = Some(vote.clone()),
            OwnedChange::Committed(committed) => self.committed = Some(committed.clone()),
            OwnedChange::Truncate(from) => drop(self.entries.split_off(from)),
            OwnedChange::Purge(purged) => {
                self.entries = self.entries.split_off(&(purged.index + 1));
                self.purged = Some(purged.clone());
            }
        }
    }
}

impl MemoryLog {
    pub(super) fn on(health: Arc<Health>) -> Self {
        Self {
            health,
            images: Mutex::default(),
        }
    }

    pub(super) fn cut_power(&self, survivors: Survivors<'_>) {
        let mut images = self.images.lock();
        let unsynced = std::mem::take(&mut images.unsynced);
        let kept = survivors(unsynced.len());
        for change in unsynced.iter().take(kept).flatten() {
            images.durable.apply(change);
        }
        images.now = images.durable.clone();
    }
}

impl LogBackend for Arc<MemoryLog> {
    fn content(&self) -> Result<LogContent, Error> {
        let images = self.images.lock();
        let Image {
            entries,
            purged,
            vote,
            committed,
        } = &images.now;
        let ends = entries.first_key_value().zip(entries.last_key_value());
        Ok(LogContent {
            purged: purged.clone(),
            entries: ends.map(|((first, _), (last, _))| *first..=*last),
            vote: vote.clone(),
            committed: committed.clone(),
        })
    }

    fn entries(&self, range: Range<u64>) -> Result<StoredEntries<'_>, Error> {
        let images = self.images.lock();
        let found = images.now.entries.range(range);
        let found: Vec<_> = found
            .map(|(index, entry)| Ok((*index, entry.clone())))
            .collect();
        Ok(Box::new(found.into_iter()))
    }

    fn size(&self, range: Range<u64>) -> Result<u64, Error> {
        let images = self.images.lock();
        let entries = images.now.entries.range(range);
        Ok(entries.map(|(_, entry)| entry.len() as u64).sum())
    }

    fn write(&self, changes: &[LogChange<'_>], sync: bool) -> Result<(), Error> {
        self.health.check("raft log")?;
        let changes: Vec<_> = changes.iter().map(OwnedChange::from).collect();
        let images = &mut *self.images.lock();
        for change in &changes {
            images.now.apply(change);
        }
        images.unsynced.push(changes);
        if sync {
            for change in images.unsynced.drain(..).flatten() {
                images.durable.apply(&change);
            }
        }
        Ok(())
    }

    fn reclaim(&self, _purged: &LogPosition) -> Result<(), Error> {
        Ok(())
    }
}
