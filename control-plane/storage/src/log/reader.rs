//! Reading the log while it is being written.

use std::{
    fmt,
    ops::Range,
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;

use super::{LogStats, store::LogStoreState};
use crate::{Error, LogPosition};

/// A handle that reads the log; clones read independently.
#[derive(Clone)]
pub struct LogReader {
    pub(super) shared: Arc<LogStoreState>,
}

impl fmt::Debug for LogReader {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("LogReader").finish_non_exhaustive()
    }
}

impl LogReader {
    /// Returns the existing entries of `range` with their indexes, oldest first.
    ///
    /// Stops once `bytes_max` is reached, but always includes the first entry. The result is a
    /// consistent view without gaps; otherwise it is short only where the log starts or ends.
    ///
    /// # Errors
    /// Fails if the database cannot be read or has a gap.
    pub fn entries(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<(u64, Bytes)>, Error> {
        // Create the iterator, which pins a snapshot, under the tail lock, so that no truncation or
        // purge falls between the disk and cache parts of the result.
        let tail = self.shared.tail.read();
        let located = tail.locate(range);
        let stored = if located.on_disk.is_empty() {
            None
        } else {
            Some(self.shared.backend.entries(located.on_disk.clone())?)
        };
        drop(tail);

        let mut found = Vec::new();
        let mut budget = Budget {
            remaining: bytes_max,
        };
        if let Some(stored) = stored {
            let mut expected = located.on_disk.start;
            for entry in stored {
                let (index, entry) = entry?;
                if index != expected {
                    return Err(Error::Gap {
                        expected,
                        found: index,
                    });
                }
                if !budget.admits(entry.len(), found.is_empty()) {
                    return Ok(found);
                }
                found.push((index, entry));
                expected += 1;
            }
            if expected != located.on_disk.end {
                return Err(Error::Gap {
                    expected,
                    found: located.on_disk.end,
                });
            }
        }
        for (index, entry) in (located.cached_first..).zip(located.cached) {
            if !budget.admits(entry.len(), found.is_empty()) {
                break;
            }
            found.push((index, entry));
        }
        Ok(found)
    }

    /// Approximate size of the entries of `range` on disk, in bytes; the newest ones may be
    /// missing.
    ///
    /// # Errors
    /// Fails when the database cannot estimate the size.
    pub fn size(&self, range: Range<u64>) -> Result<u64, Error> {
        self.shared.backend.size(range)
    }

    /// The newest entry, or none when everything is purged or nothing was ever appended.
    ///
    /// # Errors
    /// Fails when the database cannot be read.
    pub fn last(&self) -> Result<Option<(u64, Bytes)>, Error> {
        let next = self.shared.tail.read().next();
        Ok(self
            .entries(next.saturating_sub(1)..next, usize::MAX)?
            .pop())
    }

    /// Index of the newest entry, or of the last purged one if none is left; 0 for a new log.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn end(&self) -> Result<u64, Error> {
        let last = self.last()?.map(|(index, _)| index);
        let purged = || self.purged().map_or(0, |mark| mark.index);
        Ok(last.unwrap_or_else(purged))
    }

    /// Returns the position of the last purged entry.
    #[must_use]
    pub fn purged(&self) -> Option<LogPosition> {
        self.shared.tail.read().purged().cloned()
    }

    /// The durable vote.
    #[must_use]
    pub fn vote(&self) -> Option<Bytes> {
        self.shared.vote.read().clone()
    }

    /// Returns the last saved committed log ID, which may be stale.
    #[must_use]
    pub fn committed(&self) -> Option<Bytes> {
        self.shared.committed.read().clone()
    }

    /// Returns a unique number for the write in progress, or `None` if there is none.
    #[must_use]
    pub fn pending_write(&self) -> Option<u64> {
        let write_seq = self.shared.write_seq.load(Ordering::Relaxed);
        (!write_seq.is_multiple_of(2)).then_some(write_seq)
    }

    /// Counters since the log was opened.
    #[must_use]
    pub fn stats(&self) -> LogStats {
        self.shared.stats()
    }
}

/// Bytes one read may still take.
struct Budget {
    remaining: usize,
}

impl Budget {
    fn admits(&mut self, bytes: usize, is_first: bool) -> bool {
        if bytes > self.remaining && !is_first {
            return false;
        }
        self.remaining = self.remaining.saturating_sub(bytes);
        true
    }
}
