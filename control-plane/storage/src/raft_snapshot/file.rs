//! Raft snapshots as files: a magic number, then per chunk its length (4 bytes, big-endian), its
//! hash and its data.

use std::{
    fmt, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;

use tidegate_state::Hash;

use super::chunk::{
    ChunkContent, ChunkSequence, Header, SNAPSHOT_CHUNK_BYTES_MAX, SnapshotChunk, corrupt,
};
use crate::{
    Error, LogPosition, durable,
    files::{Files, NewFile, StoredFile},
};

const MAGIC: &[u8; 8] = b"TGSNAP\x00\x01";
const HASH_BYTES: usize = 32;
const FRAME_PREFIX_BYTES: usize = 4 + HASH_BYTES;

/// A complete Raft snapshot on disk; readable for as long as the handle lives, even after a newer
/// snapshot has replaced the file.
#[derive(Clone)]
pub struct RaftSnapshot {
    path: PathBuf,
    file: Arc<dyn StoredFile>,
    header: Header,
    /// Removes the file on drop unless it was published.
    _partial: Option<Arc<PartialFile>>,
}

impl fmt::Debug for RaftSnapshot {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("RaftSnapshot")
            .field("path", &self.path)
            .field("applied", &self.header.applied)
            .finish_non_exhaustive()
    }
}

impl RaftSnapshot {
    /// Opens a file and reads its header; the rest is verified when it is read.
    pub(super) fn open(files: &dyn Files, path: &Path) -> Result<Self, Error> {
        let file = files.open(path)?;
        let mut chunks = SnapshotChunks::new(path.to_owned(), Arc::clone(&file))?;
        match chunks.read()? {
            Some((_, ChunkContent::Header(header))) => Ok(Self {
                path: path.to_owned(),
                file,
                header,
                _partial: None,
            }),
            _other => Err(corrupt("no header")),
        }
    }

    /// The last log position the snapshot covers; none for an empty state.
    #[must_use]
    pub fn applied(&self) -> Option<&LogPosition> {
        self.header.applied.as_ref()
    }

    /// The membership at that position; opaque here.
    #[must_use]
    pub fn membership(&self) -> Option<&Bytes> {
        self.header.membership.as_ref()
    }

    /// Returns its length in bytes.
    ///
    /// # Errors
    /// Fails if the file's metadata cannot be read.
    pub fn size(&self) -> Result<u64, Error> {
        let size = self.file.size();
        size.map_err(durable::file_error("inspect", &self.path))
    }

    /// The chunks in order, each verified; the iterator ends after the first error.
    ///
    /// # Errors
    /// Fails when the file cannot be read or is no snapshot.
    pub fn chunks(&self) -> Result<SnapshotChunks, Error> {
        SnapshotChunks::new(self.path.clone(), Arc::clone(&self.file))
    }

    pub(super) fn header(&self) -> &Header {
        &self.header
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the same snapshot under its published path.
    pub(super) fn with_path(self, path: PathBuf) -> Self {
        Self {
            path,
            _partial: None,
            ..self
        }
    }
}

/// The chunks of a Raft snapshot, in order.
pub struct SnapshotChunks {
    path: PathBuf,
    file: Arc<dyn StoredFile>,
    offset: u64,
    sequence: ChunkSequence,
    failed: bool,
}

impl fmt::Debug for SnapshotChunks {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("SnapshotChunks")
            .field("path", &self.path)
            .field("offset", &self.offset)
            .finish_non_exhaustive()
    }
}

impl SnapshotChunks {
    fn new(path: PathBuf, file: Arc<dyn StoredFile>) -> Result<Self, Error> {
        let mut magic = [0; MAGIC.len()];
        file.read_exact_at(&mut magic, 0)
            .map_err(durable::file_error("read", &path))?;
        if magic != *MAGIC {
            return Err(corrupt("not a snapshot file"));
        }
        let offset = MAGIC.len() as u64;
        Ok(Self {
            path,
            file,
            offset,
            sequence: ChunkSequence::default(),
            failed: false,
        })
    }

    /// Reads the next chunk and its content. Returns `None` after the trailer.
    pub(super) fn read(&mut self) -> Result<Option<(SnapshotChunk, ChunkContent)>, Error> {
        if self.sequence.is_complete() {
            return Ok(None);
        }
        let mut prefix = [0; FRAME_PREFIX_BYTES];
        self.fill(&mut prefix)?;
        let (length, hash) = prefix.split_at(4);
        let length = u32::from_be_bytes(length.try_into().unwrap_or_default()) as usize;
        if length > SNAPSHOT_CHUNK_BYTES_MAX {
            return Err(corrupt(format!("chunk of {length} bytes")));
        }
        let hash = Hash::try_from(hash).unwrap_or_default();
        let mut data = vec![0; length];
        self.fill(&mut data)?;
        let chunk = SnapshotChunk {
            data: data.into(),
            hash,
        };
        let content = self.sequence.accept(&chunk)?;
        Ok(Some((chunk, content)))
    }

    fn fill(&mut self, buffer: &mut [u8]) -> Result<(), Error> {
        self.file
            .read_exact_at(buffer, self.offset)
            .map_err(durable::file_error("read", &self.path))?;
        self.offset += buffer.len() as u64;
        Ok(())
    }
}

impl Iterator for SnapshotChunks {
    type Item = Result<SnapshotChunk, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let next = self.read();
        self.failed = next.is_err();
        next.map(|read| read.map(|(chunk, _)| chunk)).transpose()
    }
}

/// The temporary path of an unpublished file, removed on drop.
struct PartialFile {
    files: Arc<dyn Files>,
    path: PathBuf,
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        if let Err(error) = self.files.remove(&self.path) {
            tracing::warn!(%error, "cannot remove an unfinished raft snapshot");
        }
    }
}

/// Writes chunks to a file that is removed again unless it is published.
pub(super) struct FileWriter {
    file: Box<dyn NewFile>,
    partial: PartialFile,
    bytes_left: u64,
}

impl FileWriter {
    /// Creates a file limited to `bytes_max` bytes.
    pub(super) fn create(
        files: Arc<dyn Files>,
        path: PathBuf,
        bytes_max: u64,
    ) -> Result<Self, Error> {
        let mut writer = Self {
            file: files.create(&path)?,
            partial: PartialFile { files, path },
            bytes_left: bytes_max,
        };
        writer.write(MAGIC)?;
        Ok(writer)
    }

    pub(super) fn chunk(&mut self, chunk: &SnapshotChunk) -> Result<(), Error> {
        let length = u32::try_from(chunk.data.len()).map_err(|_size| corrupt("chunk too large"))?;
        self.write(&length.to_be_bytes())?;
        self.write(&chunk.hash)?;
        self.write(&chunk.data)
    }

    /// Makes the file durable and opens it.
    pub(super) fn finish(mut self) -> Result<RaftSnapshot, Error> {
        let PartialFile { files, path } = &self.partial;
        self.file
            .sync()
            .map_err(durable::file_error("sync", path))?;
        let snapshot = RaftSnapshot::open(&**files, path)?;
        Ok(RaftSnapshot {
            _partial: Some(Arc::new(self.partial)),
            ..snapshot
        })
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let left = self.bytes_left.checked_sub(bytes.len() as u64);
        let written = match left {
            Some(_) => self.file.write(bytes),
            None => Err(io::ErrorKind::StorageFull.into()),
        };
        self.bytes_left = left.unwrap_or_default();
        written.map_err(durable::file_error("write", &self.partial.path))
    }
}

/// A Raft snapshot that is being received.
///
/// Dropping it removes what was received, and so does dropping the [`RaftSnapshot`] that it becomes, unless that was
/// installed.
pub struct IncomingSnapshot {
    writer: FileWriter,
    sequence: ChunkSequence,
    bytes_left: u64,
}

impl fmt::Debug for IncomingSnapshot {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("IncomingSnapshot")
            .field("path", &self.writer.partial.path)
            .finish_non_exhaustive()
    }
}

impl IncomingSnapshot {
    pub(super) fn create(
        files: Arc<dyn Files>,
        path: PathBuf,
        bytes_max: u64,
    ) -> Result<Self, Error> {
        Ok(Self {
            writer: FileWriter::create(files, path, u64::MAX)?,
            sequence: ChunkSequence::default(),
            bytes_left: bytes_max,
        })
    }

    /// Adds the next chunk.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if it is corrupt, out of order or over the size limit; [`Error::File`] if
    /// it cannot be written.
    pub fn push(&mut self, chunk: &SnapshotChunk) -> Result<(), Error> {
        self.bytes_left = self
            .bytes_left
            .checked_sub(chunk.data.len() as u64)
            .ok_or_else(|| corrupt("larger than this node accepts"))?;
        self.sequence.accept(chunk)?;
        self.writer.chunk(chunk)
    }

    /// Makes the snapshot durable.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if chunks are missing, [`Error::File`] on an I/O error.
    pub fn finish(self) -> Result<RaftSnapshot, Error> {
        if !self.sequence.is_complete() {
            return Err(corrupt("the last chunk is missing"));
        }
        self.writer.finish()
    }
}
