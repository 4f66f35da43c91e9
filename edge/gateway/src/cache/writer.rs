//! Writes to the cache, and keeps the writes that failed so that they can be retried.

use std::{collections::BTreeMap, fmt};

use tidegate_sync::edge::Preparation;
use tidegate_view::Hash;

use super::{error::StoreError, store::Cache};

/// The part of the cache that a write changes. A write supersedes a pending one of the same part,
/// so at most one per part is kept.
///
/// Retries run in this order: a view is useless without its keys, and the minimum revision must not
/// get ahead of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Keysets,
    Pepper,
    PropertyKey,
    View,
    LastKnownGood,
    Floor,
    Probation,
}

type Write = Box<dyn Fn(&mut Cache) -> Result<(), StoreError> + Send>;

/// A cache with its pending writes.
pub(crate) struct CacheWriter {
    cache: Cache,
    pending: BTreeMap<Part, Write>,
    /// The pending view that the newest one superseded; it becomes pending again if the newest is
    /// rolled back.
    superseded_view: Option<Write>,
}

impl CacheWriter {
    pub(crate) fn new(cache: Cache) -> Self {
        Self {
            cache,
            pending: BTreeMap::new(),
            superseded_view: None,
        }
    }

    pub(crate) fn cache(&self) -> &Cache {
        &self.cache
    }

    /// True while the disk lacks something that a restart needs.
    pub(crate) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Runs an idempotent write. One that fails stays pending.
    pub(crate) fn write(
        &mut self,
        part: Part,
        write: impl Fn(&mut Cache) -> Result<(), StoreError> + Send + 'static,
    ) -> Result<(), StoreError> {
        let written = write(&mut self.cache);
        match written {
            Ok(()) => self.pending.remove(&part),
            Err(_) => self.pending.insert(part, Box::new(write)),
        };
        written
    }

    /// Stores a verified view.
    pub(crate) fn store_view(&mut self, preparation: Preparation) -> Result<(), StoreError> {
        self.superseded_view = self.pending.remove(&Part::View);
        self.write(Part::View, move |cache| cache.store(&preparation))
    }

    /// Marks the cache as outdated if the view that is about to be activated could not be stored. On a full disk the floor
    /// cannot be raised either, and a restart would undo the withdrawals of that view.
    pub(crate) fn before_activation(&mut self) -> Result<(), StoreError> {
        match self.pending.contains_key(&Part::View) {
            true => self.cache.mark_outdated(),
            false => Ok(()),
        }
    }

    /// Stores the hashes of the candidates that a crash would be blamed on, if they have changed.
    pub(crate) fn store_candidates(&mut self, candidates: Vec<Hash>) -> Result<(), StoreError> {
        if self.cache.probation.candidates() == candidates {
            return Ok(());
        }
        self.write(Part::Probation, move |cache| {
            cache.store_candidates(&candidates)
        })
    }

    /// Rolls back the last stored view, whether or not it reached the disk.
    pub(crate) fn roll_back(&mut self) -> Result<(), StoreError> {
        let previous = self.superseded_view.take();
        self.write(Part::View, move |cache| {
            cache.roll_back()?;
            previous.as_ref().map_or(Ok(()), |store| store(cache))
        })
    }

    /// Runs every pending write again, and returns the first error.
    pub(crate) fn retry(&mut self) -> Result<(), StoreError> {
        let mut first_error = None;
        self.pending.retain(|_, write| {
            let failed = write(&mut self.cache).err();
            failed
                .map(|error| first_error.get_or_insert(error))
                .is_some()
        });
        first_error.map_or(Ok(()), Err)
    }
}

impl fmt::Debug for CacheWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CacheWriter")
            .field("cache", &self.cache)
            .field("pending", &self.pending.keys())
            .finish_non_exhaustive()
    }
}
