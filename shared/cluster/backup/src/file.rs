//! Backup file format: a magic number, chunks with their IDs, then the signed index.
//!
//! A file gets its final name only when complete. An incremental one omits chunks that older files
//! have.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions},
    io::{self, BufReader, BufWriter, Read as _, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use bytes::Bytes;

use crate::{CHUNK_BYTES_MAX, Hash, SignedIndex, chunk_id};

const MAGIC: &[u8; 8] = b"TGBACK\x00\x01";
const CHUNK: u8 = 1;
const INDEX: u8 = 2;
/// Largest index: a million chunks, and the keysets.
const INDEX_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Why a backup cannot be written or read.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An I/O error.
    #[error("cannot {action} {}", path.display())]
    Io {
        /// The attempted operation.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// The file is corrupt.
    #[error("{} is corrupt: {detail}", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// Description of the problem.
        detail: &'static str,
    },
    /// A chunk is in none of the files.
    #[error("a part of the backup is missing: also pass the backup that it is incremental from")]
    Missing,
}

fn io_error(action: &'static str, path: &Path) -> impl Fn(io::Error) -> FileError + use<> {
    let path = path.to_owned();
    move |source| FileError::Io {
        action,
        path: path.clone(),
        source,
    }
}

/// Writes one backup. An unfinished one leaves no file.
#[derive(Debug)]
pub struct BackupWriter {
    path: PathBuf,
    partial: PathBuf,
    file: BufWriter<File>,
    finished: bool,
}

impl BackupWriter {
    /// Starts a backup that only its owner can read: it holds secrets of the cluster.
    ///
    /// # Errors
    /// When the file exists or cannot be made.
    pub fn create(path: &Path) -> Result<Self, FileError> {
        if path.exists() {
            let exists = io::Error::from(io::ErrorKind::AlreadyExists);
            return Err(io_error("make", path)(exists));
        }
        let mut partial = path.as_os_str().to_owned();
        partial.push(".part");
        let partial = PathBuf::from(partial);
        let file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&partial)
            .map_err(io_error("make", &partial))?;
        let mut writer = Self {
            path: path.to_owned(),
            partial,
            file: BufWriter::with_capacity(1 << 20, file),
            finished: false,
        };
        writer.write(&[MAGIC])?;
        Ok(writer)
    }

    /// Adds a chunk.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn chunk(&mut self, chunk: &[u8]) -> Result<(), FileError> {
        let length = u32::try_from(chunk.len()).unwrap_or(u32::MAX);
        self.write(&[&[CHUNK], &length.to_be_bytes(), &chunk_id(chunk), chunk])
    }

    /// Adds the index and durably renames the file to its final name.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn finish(mut self, index: &SignedIndex) -> Result<(), FileError> {
        let parts: [&[u8]; 3] = [index.key_id.as_bytes(), &index.signature, &index.index];
        let bytes: usize = parts.iter().map(|part| part.len() + 4).sum();
        let length = u32::try_from(bytes).unwrap_or(u32::MAX);
        self.write(&[&[INDEX], &length.to_be_bytes()])?;
        for part in parts {
            let length = u32::try_from(part.len()).unwrap_or(u32::MAX);
            self.write(&[&length.to_be_bytes(), part])?;
        }
        let failed = io_error("write", &self.partial);
        self.file.flush().map_err(&failed)?;
        self.file.get_ref().sync_all().map_err(&failed)?;
        fs::rename(&self.partial, &self.path).map_err(io_error("name", &self.path))?;
        self.finished = true;
        let folder = self
            .path
            .parent()
            .filter(|path| !path.as_os_str().is_empty());
        let folder = folder.unwrap_or(Path::new("."));
        File::open(folder)
            .and_then(|folder| folder.sync_all())
            .map_err(io_error("sync", folder))
    }

    fn write(&mut self, parts: &[&[u8]]) -> Result<(), FileError> {
        for part in parts {
            self.file
                .write_all(part)
                .map_err(io_error("write", &self.partial))?;
        }
        Ok(())
    }
}

impl Drop for BackupWriter {
    fn drop(&mut self) {
        if !self.finished {
            // Best effort. A leftover file's `.part` suffix shows that it is not a backup.
            let _ = fs::remove_file(&self.partial);
        }
    }
}

/// A backup that is read.
#[derive(Debug)]
pub struct BackupFile {
    path: PathBuf,
    file: File,
    /// Offset and length of each chunk.
    chunks: HashMap<Hash, (u64, usize)>,
    index: SignedIndex,
}

impl BackupFile {
    /// Opens a file and locates its parts. Chunks are verified when read, the index by
    /// [`SignedIndex::verify`].
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a complete backup.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let file = File::open(path).map_err(io_error("open", path))?;
        let mut reader = BufReader::new(&file);
        let corrupt = |detail| FileError::Corrupt {
            path: path.to_owned(),
            detail,
        };
        let fill = |reader: &mut BufReader<&File>, buffer: &mut [u8]| {
            reader.read_exact(buffer).map_err(|error| {
                if error.kind() == io::ErrorKind::UnexpectedEof {
                    corrupt("it is truncated")
                } else {
                    io_error("read", path)(error)
                }
            })
        };
        let mut magic = [0; MAGIC.len()];
        fill(&mut reader, &mut magic)?;
        if magic != *MAGIC {
            return Err(corrupt("it is not a backup, or is from a newer release"));
        }
        let mut chunks = HashMap::new();
        loop {
            let mut head = [0; 5];
            fill(&mut reader, &mut head)?;
            let [kind, length @ ..] = head;
            let length = usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX);
            match kind {
                CHUNK if length <= CHUNK_BYTES_MAX => {
                    let mut id = Hash::default();
                    fill(&mut reader, &mut id)?;
                    let offset = reader.stream_position().map_err(io_error("read", path))?;
                    chunks.insert(id, (offset, length));
                    let chunk_end =
                        offset.saturating_add(u64::try_from(length).unwrap_or(u64::MAX));
                    reader
                        .seek(SeekFrom::Start(chunk_end))
                        .map_err(io_error("read", path))?;
                }
                INDEX if length <= INDEX_BYTES_MAX => {
                    let mut bytes = vec![0; length];
                    fill(&mut reader, &mut bytes)?;
                    let index = split_index(&bytes).ok_or_else(|| corrupt("invalid index"))?;
                    drop(reader);
                    return Ok(Self {
                        path: path.to_owned(),
                        file,
                        chunks,
                        index,
                    });
                }
                _ => return Err(corrupt("unknown part")),
            }
        }
    }

    /// The index of this backup.
    #[must_use]
    pub fn index(&self) -> &SignedIndex {
        &self.index
    }

    /// IDs of the chunks that are in this file.
    pub fn chunk_ids(&self) -> impl Iterator<Item = &Hash> {
        self.chunks.keys()
    }

    fn chunk(&self, id: &Hash) -> Result<Option<Bytes>, FileError> {
        let Some((offset, length)) = self.chunks.get(id) else {
            return Ok(None);
        };
        let mut bytes = vec![0; *length];
        self.file
            .read_exact_at(&mut bytes, *offset)
            .map_err(io_error("read", &self.path))?;
        if chunk_id(&bytes) != *id {
            return Err(FileError::Corrupt {
                path: self.path.clone(),
                detail: "a chunk does not match its hash",
            });
        }
        Ok(Some(bytes.into()))
    }
}

/// Reads a chunk from the first file that has it.
///
/// # Errors
/// [`FileError::Missing`] if none has it; other errors if it is unreadable or corrupt.
pub fn find_chunk(files: &[BackupFile], id: &Hash) -> Result<Bytes, FileError> {
    for file in files {
        if let Some(chunk) = file.chunk(id)? {
            return Ok(chunk);
        }
    }
    Err(FileError::Missing)
}

fn split_index(bytes: &[u8]) -> Option<SignedIndex> {
    let mut rest = bytes;
    let mut part = || {
        let (length, tail) = rest.split_first_chunk::<4>()?;
        let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
        let (part, tail) = tail.split_at_checked(length)?;
        rest = tail;
        Some(part)
    };
    let (key_id, signature, index) = (part()?, part()?, part()?);
    Some(SignedIndex {
        index: Bytes::copy_from_slice(index),
        signature: signature.to_vec(),
        key_id: String::from_utf8(key_id.to_vec()).ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::tests::signed;

    fn write(path: &Path, chunks: &[&[u8]], index: &SignedIndex) {
        let mut writer = BackupWriter::create(path).unwrap();
        for chunk in chunks {
            writer.chunk(chunk).unwrap();
        }
        writer.finish(index).unwrap();
    }

    #[test]
    fn incremental_backup_needs_its_base() {
        let folder = tempfile::tempdir().unwrap();
        let (full, later) = (folder.path().join("full"), folder.path().join("later"));
        let index = signed(vec![chunk_id(b"one"), chunk_id(b"two")]);
        write(&full, &[b"one"], &index);
        write(&later, &[b"two"], &index);
        let later = BackupFile::open(&later).unwrap();
        assert_eq!(later.index(), &index);
        let files = [later];
        let missing = find_chunk(&files, &chunk_id(b"one"));
        assert!(matches!(missing, Err(FileError::Missing)));
        let [later] = files;
        let files = [later, BackupFile::open(&full).unwrap()];
        assert_eq!(find_chunk(&files, &chunk_id(b"one")).unwrap(), "one");
        assert_eq!(find_chunk(&files, &chunk_id(b"two")).unwrap(), "two");
    }

    #[test]
    fn rejects_corrupt_or_unfinished_backup() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("backup");
        drop(BackupWriter::create(&path).unwrap());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        write(&path, &[b"content"], &signed(vec![chunk_id(b"content")]));
        assert!(BackupWriter::create(&path).is_err(), "never overwritten");
        let whole = fs::read(&path).unwrap();
        for cut in [0, 7, 20, whole.len() - 1] {
            let cut_off = folder.path().join("cut");
            fs::write(&cut_off, &whole[..cut]).unwrap();
            assert!(BackupFile::open(&cut_off).is_err(), "{cut}");
        }
        let position = whole.windows(7).position(|window| window == b"content");
        let mut flipped = whole;
        flipped[position.unwrap()] ^= 1;
        fs::write(&path, flipped).unwrap();
        let file = BackupFile::open(&path).unwrap();
        let read = find_chunk(&[file], &chunk_id(b"content"));
        assert!(matches!(read, Err(FileError::Corrupt { .. })));
    }
}
