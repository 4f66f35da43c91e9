//! All storage of one node, opened together.

use std::{fmt, io, path::Path, sync::Arc};

use crate::{Error, LogLimits, LogStore, SnapshotStore, StateDb, durable};

/// Returns the free bytes on a node's disk.
pub type FreeBytes = Arc<dyn Fn() -> io::Result<u64> + Send + Sync>;

/// Log, tables and Raft snapshots of one node.
pub struct Storage {
    /// The Raft log.
    pub log: LogStore,
    /// The limits that the log was opened with.
    pub limits: LogLimits,
    /// The replicated tables.
    pub state: StateDb,
    /// The Raft snapshots of `state`.
    pub snapshots: SnapshotStore,
    /// The space that is left.
    pub free_bytes: FreeBytes,
}

impl fmt::Debug for Storage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Storage")
            .field("log", &self.log)
            .field("state", &self.state)
            .finish_non_exhaustive()
    }
}

impl Storage {
    /// Opens a node's data directory, initialising it if empty.
    ///
    /// # Errors
    /// Fails if the directory is in use, not writable or corrupt.
    pub fn open(data_dir: &Path, limits: LogLimits) -> Result<Self, Error> {
        let log = LogStore::open(&data_dir.join("log"), limits)?;
        let state = StateDb::open(&data_dir.join("state"))?;
        let snapshots = SnapshotStore::open(&data_dir.join("snapshots"), state.clone())?;
        let data_dir = data_dir.to_owned();
        Ok(Self {
            log,
            limits,
            state,
            snapshots,
            free_bytes: Arc::new(move || durable::free_bytes(&data_dir)),
        })
    }
}
