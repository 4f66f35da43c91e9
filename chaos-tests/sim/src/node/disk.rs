//! The log of a simulated node, optionally with an injected bug.

use std::ops::Range;

use tidegate_storage::{
    Error, LogBackend, LogChange, LogContent, LogPosition, MemoryDisk, StoredEntries,
};

/// Returns the log of `disk`. With `skip_fsync`, entries are reported durable without an fsync.
pub(super) fn log(disk: &MemoryDisk, skip_fsync: bool) -> Box<dyn LogBackend> {
    if skip_fsync {
        Box::new(NoFsyncLog(disk.log()))
    } else {
        disk.log()
    }
}

/// A log that acknowledges appended entries without an fsync.
struct NoFsyncLog(Box<dyn LogBackend>);

impl LogBackend for NoFsyncLog {
    fn content(&self) -> Result<LogContent, Error> {
        self.0.content()
    }

    fn entries(&self, range: Range<u64>) -> Result<StoredEntries<'_>, Error> {
        self.0.entries(range)
    }

    fn size(&self, range: Range<u64>) -> Result<u64, Error> {
        self.0.size(range)
    }

    fn write(&self, changes: &[LogChange<'_>], sync: bool) -> Result<(), Error> {
        let is_entries = |change: &LogChange<'_>| matches!(change, LogChange::Append { .. });
        let sync = sync && !changes.iter().any(is_entries);
        self.0.write(changes, sync)
    }

    fn reclaim(&self, purged: &LogPosition) -> Result<(), Error> {
        self.0.reclaim(purged)
    }
}
