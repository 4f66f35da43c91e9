//! Backups as files: a magic number, chunks with their ids, the signed index at the end.
//!
//! A file appears under its name when it is whole. An incremental one lacks chunks that older files have.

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
    /// The file system refuses.
    #[error("cannot {action} {}", path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// The bytes are not those that were written.
    #[error("{} is damaged: {detail}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        detail: &'static str,
    },
    /// A chunk is in none of the files.
    #[error("a part of the backup is missing: give the file it was made incremental from, too")]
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

/// Writes one backup; what is not finished leaves no file.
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
    /// When the disk refuses.
    pub fn chunk(&mut self, chunk: &[u8]) -> Result<(), FileError> {
        let length = u32::try_from(chunk.len()).unwrap_or(u32::MAX);
        self.write(&[&[CHUNK], &length.to_be_bytes(), &chunk_id(chunk), chunk])
    }

    /// Adds the index and gives the file its name, durably.
    ///
    /// # Errors
    /// When the disk refuses.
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
            // Nothing can be done about a file that stays, and its name says that it is no backup.
            let _ = fs::remove_file(&self.partial);
        }
    }
}

/// A backup that is read.
#[derive(Debug)]
pub struct BackupFile {
    path: PathBuf,
    file: File,
    /// Place and length of each chunk.
    chunks: HashMap<Hash, (u64, usize)>,
    index: SignedIndex,
}

impl BackupFile {
    /// Opens a file and finds its parts. Chunks are checked when they are read, the index by
    /// [`SignedIndex::verify`].
    ///
    /// # Errors
    /// When the file cannot be read or is no whole backup.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let file = File::open(path).map_err(io_error("open", path))?;
        let mut reader = BufReader::new(&file);
        let damaged = |detail| FileError::Damaged {
            path: path.to_owned(),
            detail,
        };
        let fill = |reader: &mut BufReader<&File>, buffer: &mut [u8]| {
            reader.read_exact(buffer).map_err(|error| {
                if error.kind() == io::ErrorKind::UnexpectedEof {
                    damaged("it is cut off")
                } else {
                    io_error("read", path)(error)
                }
            })
        };
        let mut magic = [0; MAGIC.len()];
        fill(&mut reader, &mut magic)?;
        if magic != *MAGIC {
            return Err(damaged("it is no backup, or one of a newer release"));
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
                    let place = reader.stream_position().map_err(io_error("read", path))?;
                    chunks.insert(id, (place, length));
                    let behind = place.saturating_add(u64::try_from(length).unwrap_or(u64::MAX));
                    reader
                        .seek(SeekFrom::Start(behind))
                        .map_err(io_error("read", path))?;
                }
                INDEX if length <= INDEX_BYTES_MAX => {
                    let mut bytes = vec![0; length];
                    fill(&mut reader, &mut bytes)?;
                    let index = split_index(&bytes).ok_or_else(|| damaged("its index"))?;
                    drop(reader);
                    return Ok(Self {
                        path: path.to_owned(),
                        file,
                        chunks,
                        index,
                    });
                }
                _ => return Err(damaged("an unknown part")),
            }
        }
    }

    /// The index of this backup.
    #[must_use]
    pub fn index(&self) -> &SignedIndex {
        &self.index
    }

    /// Ids of the chunks that are in this file.
    pub fn chunk_ids(&self) -> impl Iterator<Item = &Hash> {
        self.chunks.keys()
    }

    fn chunk(&self, id: &Hash) -> Result<Option<Bytes>, FileError> {
        let Some((place, length)) = self.chunks.get(id) else {
            return Ok(None);
        };
        let mut bytes = vec![0; *length];
        self.file
            .read_exact_at(&mut bytes, *place)
            .map_err(io_error("read", &self.path))?;
        if chunk_id(&bytes) != *id {
            return Err(FileError::Damaged {
                path: self.path.clone(),
                detail: "a chunk is not what was written",
            });
        }
        Ok(Some(bytes.into()))
    }
}

/// Finds a chunk in the first file that has it.
///
/// # Errors
/// [`FileError::Missing`] when none has it; other errors when it cannot be read or is damaged.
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
        let (length, behind) = rest.split_first_chunk::<4>()?;
        let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
        let (part, behind) = behind.split_at_checked(length)?;
        rest = behind;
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
    fn an_incremental_backup_is_whole_with_the_file_it_builds_on() {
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
    fn what_is_damaged_or_unfinished_is_no_backup() {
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
        assert!(matches!(read, Err(FileError::Damaged { .. })));
    }
}
