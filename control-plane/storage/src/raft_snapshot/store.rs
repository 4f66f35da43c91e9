//! Building, keeping, receiving and installing Raft snapshots.

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;

use super::{
    IncomingSnapshot, RaftSnapshot,
    chunk::{ChunkContent, ChunkSequence, Header, SNAPSHOT_CHUNK_BYTES_MAX, corrupt},
    file::FileWriter,
    record,
};
use crate::{
    Error, StateDb, StateView, crash_point,
    files::{DiskFiles, Files},
    state::families,
};

const COMPLETE: &str = "snap";
const PARTIAL: &str = "part";
/// Record bytes of one chunk; the kind byte takes the rest.
const RECORD_BYTES_MAX: usize = SNAPSHOT_CHUNK_BYTES_MAX - 1;

/// The Raft snapshots of one node; clones share them. At most one complete snapshot is kept.
#[derive(Debug, Clone)]
pub struct SnapshotStore {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    files: Arc<dyn Files>,
    directory: PathBuf,
    state: StateDb,
    partial_count: AtomicU64,
    /// Length of the newest complete snapshot.
    newest_bytes: AtomicU64,
    /// Held while files are renamed or removed.
    rename_lock: Mutex<()>,
    /// Held while a corrupt snapshot is rebuilt.
    rebuild_lock: Mutex<()>,
}

impl SnapshotStore {
    /// Opens the snapshots in `directory`, which belong to `state`; removes unfinished ones.
    ///
    /// # Errors
    /// Fails when the directory cannot be created, read or cleaned.
    pub fn open(directory: &Path, state: StateDb) -> Result<Self, Error> {
        Self::on(Arc::new(DiskFiles), directory, state)
    }

    pub(crate) fn on(
        files: Arc<dyn Files>,
        directory: &Path,
        state: StateDb,
    ) -> Result<Self, Error> {
        files.create_directory(directory)?;
        for path in files.list(directory, PARTIAL)? {
            files.remove(&path)?;
        }
        Ok(Self {
            shared: Arc::new(Shared {
                files,
                directory: directory.to_owned(),
                state,
                partial_count: AtomicU64::new(0),
                newest_bytes: AtomicU64::new(0),
                rename_lock: Mutex::new(()),
                rebuild_lock: Mutex::new(()),
            }),
        })
    }

    /// Returns the newest complete snapshot.
    ///
    /// # Errors
    /// Fails if the file cannot be read or its header is corrupt.
    pub fn current(&self) -> Result<Option<RaftSnapshot>, Error> {
        let _guard = self.shared.rename_lock.lock();
        let Shared {
            files, directory, ..
        } = &*self.shared;
        let newest = files.list(directory, COMPLETE)?.into_iter().max();
        let newest = newest
            .map(|path| RaftSnapshot::open(&**files, &path))
            .transpose()?;
        if let Some(newest) = &newest {
            let bytes = newest.size()?;
            self.shared.newest_bytes.store(bytes, Ordering::Relaxed);
        }
        Ok(newest)
    }

    /// Length of the newest complete snapshot that was opened or written; 0 without one. Neither waits nor reads.
    #[must_use]
    pub fn newest_bytes(&self) -> u64 {
        self.shared.newest_bytes.load(Ordering::Relaxed)
    }

    /// Writes `view` to a new snapshot of at most `bytes_max` bytes. It becomes the current one
    /// unless a newer one arrived meanwhile.
    ///
    /// Reads the whole state; commits continue meanwhile.
    ///
    /// # Errors
    /// Fails when the state cannot be read or the file not written; see [`Error::is_storage_full`].
    pub fn build(&self, view: &StateView, bytes_max: u64) -> Result<RaftSnapshot, Error> {
        let files = Arc::clone(&self.shared.files);
        let mut writer = FileWriter::create(files, self.partial_path(), bytes_max)?;
        let mut sequence = ChunkSequence::default();
        let header = Header {
            applied: view.applied()?,
            membership: view.membership()?,
        };
        writer.chunk(&sequence.header(&header)?)?;
        let mut records = Vec::with_capacity(2 * SNAPSHOT_CHUNK_BYTES_MAX);
        view.for_each(&mut |table, key, value| {
            record::encode(&mut records, table, key, value)?;
            let mut rest = records.as_slice();
            while let Some((chunk, tail)) = rest.split_at_checked(RECORD_BYTES_MAX) {
                writer.chunk(&sequence.records(chunk))?;
                rest = tail;
            }
            let written = records.len() - rest.len();
            records.drain(..written);
            Ok(())
        })?;
        if !records.is_empty() {
            writer.chunk(&sequence.records(&records))?;
        }
        writer.chunk(&sequence.trailer()?)?;
        self.publish(writer.finish()?)
    }

    /// Replaces a corrupt snapshot with one of the current state, of at most `bytes_max` bytes.
    /// Does nothing if a rebuild is already running.
    ///
    /// # Errors
    /// As [`SnapshotStore::build`].
    pub fn rebuild(&self, bytes_max: u64) -> Result<(), Error> {
        let Some(_only) = self.shared.rebuild_lock.try_lock() else {
            return Ok(());
        };
        self.build(&self.shared.state.snapshot(), bytes_max)
            .map(drop)
    }

    /// Starts to receive a snapshot of at most `bytes_max` bytes from another node.
    ///
    /// # Errors
    /// Fails when the file cannot be created.
    pub fn receive(&self, bytes_max: u64) -> Result<IncomingSnapshot, Error> {
        let files = Arc::clone(&self.shared.files);
        IncomingSnapshot::create(files, self.partial_path(), bytes_max)
    }

    /// Replaces the whole state with `snapshot`, which also becomes the current snapshot.
    ///
    /// Every chunk is verified before anything changes. A crash at any point leaves the old state
    /// or the new one: after a crash between the two renames, the next start finds a snapshot newer
    /// than the state and must install it. Must not run concurrently with commits.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the snapshot is corrupt, in which case nothing has changed. Any other
    /// error may occur after the new state was activated on disk, so the process should restart.
    pub fn install(&self, snapshot: RaftSnapshot) -> Result<(), Error> {
        let mut replacement = self.shared.state.replace()?;
        let mut decoder = record::Decoder::default();
        let mut chunks = snapshot.chunks()?;
        while let Some((_, content)) = chunks.read()? {
            let ChunkContent::Records(bytes) = content else {
                continue;
            };
            decoder.feed(&bytes);
            while let Some(record) = decoder.next()? {
                let table = families::table(record.table).ok_or_else(|| {
                    corrupt(format!("table {} is unknown to this release", record.table))
                })?;
                replacement.put(table, &record.key, &record.value)?;
            }
        }
        decoder.finish()?;
        let header = snapshot.header().clone();
        let sealed = replacement.seal(header.applied.as_ref(), header.membership.as_deref())?;
        crash_point::reach("sealed");
        self.publish(snapshot)?;
        crash_point::reach("published");
        sealed.activate()
    }

    /// Renames a complete file to its final name and removes older ones.
    fn publish(&self, snapshot: RaftSnapshot) -> Result<RaftSnapshot, Error> {
        let _guard = self.shared.rename_lock.lock();
        let Shared {
            files, directory, ..
        } = &*self.shared;
        let path = directory.join(file_name(snapshot.header()));
        if snapshot.path() != path {
            files.rename(snapshot.path(), &path)?;
        }
        let mut complete = files.list(directory, COMPLETE)?;
        complete.sort();
        let newest = complete.pop().ok_or_else(|| corrupt("the file is gone"))?;
        for older in complete {
            files.remove(&older)?;
        }
        // A slowly built snapshot may be older than one installed meanwhile. Its open file stays
        // readable after it is unlinked.
        tracing::debug!(path = %newest.display(), "current raft snapshot");
        if newest == path {
            let bytes = snapshot.size()?;
            self.shared.newest_bytes.store(bytes, Ordering::Relaxed);
        }
        Ok(snapshot.with_path(path))
    }

    fn partial_path(&self) -> PathBuf {
        let number = self.shared.partial_count.fetch_add(1, Ordering::Relaxed);
        self.shared.directory.join(format!("{number}.{PARTIAL}"))
    }
}

/// Names sort like positions; an empty state comes first.
fn file_name(header: &Header) -> String {
    let next = header
        .applied
        .as_ref()
        .map_or(0, |applied| applied.index + 1);
    format!("{next:020}.{COMPLETE}")
}
