//! An in-memory disk with fault injection.

use std::{
    io,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;

use super::{files::MemoryFiles, log::MemoryLog, tables::MemoryTables};
use crate::{Error, LogBackend, LogLimits, LogStore, LogWriter, SnapshotStore, StateDb, Storage};

/// Given the number of unsynced writes, returns how many survive a power cut.
pub type Survivors<'a> = &'a mut dyn FnMut(usize) -> usize;

/// The disk of one node. Clones are the same disk.
#[derive(Debug, Clone)]
pub struct MemoryDisk {
    health: Arc<Health>,
    log: Arc<MemoryLog>,
    tables: Arc<MemoryTables>,
    files: Arc<MemoryFiles>,
}

/// Whether writes succeed.
#[derive(Debug)]
pub(super) struct Health {
    fault: Mutex<Option<io::ErrorKind>>,
    free_bytes: AtomicU64,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            fault: Mutex::new(None),
            free_bytes: AtomicU64::new(u64::MAX),
        }
    }
}

impl Health {
    pub(super) fn check(&self, what: &str) -> Result<(), Error> {
        match *self.fault.lock() {
            None => Ok(()),
            Some(kind) => Err(Error::File {
                action: "write",
                path: what.into(),
                source: kind.into(),
            }),
        }
    }
}

impl Default for MemoryDisk {
    fn default() -> Self {
        Self::new()
    }
}

impl MemoryDisk {
    /// Creates an empty disk.
    #[must_use]
    pub fn new() -> Self {
        let health = Arc::new(Health::default());
        Self {
            log: Arc::new(MemoryLog::on(Arc::clone(&health))),
            tables: Arc::new(MemoryTables::on(Arc::clone(&health))),
            files: Arc::new(MemoryFiles::on(Arc::clone(&health))),
            health,
        }
    }

    /// Opens what is on the disk. The log is written whenever the returned writer is driven.
    ///
    /// # Errors
    /// Never on a disk that only this type has written.
    pub fn open(&self, limits: LogLimits) -> Result<(Storage, LogWriter), Error> {
        self.open_with_log(self.log(), limits)
    }

    /// Like [`MemoryDisk::open`], with a custom log backend.
    ///
    /// # Errors
    /// Fails if `log` does.
    pub fn open_with_log(
        &self,
        log: Box<dyn LogBackend>,
        limits: LogLimits,
    ) -> Result<(Storage, LogWriter), Error> {
        let (log, writer) = LogStore::with_backend(log, limits)?;
        let tables = Arc::clone(&self.tables);
        let state = StateDb::on(tables);
        let files = Arc::clone(&self.files);
        let snapshots = SnapshotStore::on(files, Path::new("snapshots"), state.clone())?;
        let health = Arc::clone(&self.health);
        let storage = Storage {
            log,
            limits,
            state,
            snapshots,
            free_bytes: Arc::new(move || Ok(health.free_bytes.load(Ordering::Relaxed))),
        };
        Ok((storage, writer))
    }

    /// The stored log.
    #[must_use]
    pub fn log(&self) -> Box<dyn LogBackend> {
        Box::new(Arc::clone(&self.log))
    }

    /// Drops unsynced writes, except for a prefix chosen by `survivors`.
    pub fn cut_power(&self, survivors: Survivors<'_>) {
        self.log.cut_power(survivors);
        self.tables.cut_power(survivors);
    }

    /// Makes every write fail with this error, or clears the fault.
    pub fn fail(&self, fault: Option<io::ErrorKind>) {
        *self.health.fault.lock() = fault;
    }

    /// Sets the reported free space.
    pub fn set_free_bytes(&self, bytes: u64) {
        self.health.free_bytes.store(bytes, Ordering::Relaxed);
    }
}
