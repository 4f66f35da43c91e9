//! File-system abstraction for snapshot files, and its on-disk implementation.

use std::{
    ffi::OsStr,
    fmt::Debug,
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, Write as _},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::{
    Error,
    durable::{self, SYNC_BYTES},
};

/// A file system. Every operation except writing is durable once it returns.
pub(crate) trait Files: Debug + Send + Sync {
    /// Creates a directory and its parents.
    fn create_directory(&self, path: &Path) -> Result<(), Error>;

    /// The files of a directory with this extension.
    fn list(&self, directory: &Path, extension: &str) -> Result<Vec<PathBuf>, Error>;

    /// Creates a file that does not exist.
    fn create(&self, path: &Path) -> Result<Box<dyn NewFile>, Error>;

    /// Opens a file. It stays readable after it is unlinked.
    fn open(&self, path: &Path) -> Result<Arc<dyn StoredFile>, Error>;

    /// Renames `from` to `to` within one directory.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error>;

    /// Removes a file; one that does not exist is fine.
    fn remove(&self, path: &Path) -> Result<(), Error>;
}

/// A file that is being written.
pub(crate) trait NewFile: Send + Sync {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Flushes written data to disk.
    fn sync(&mut self) -> io::Result<()>;
}

/// A file that is read.
pub(crate) trait StoredFile: Send + Sync {
    /// Its length in bytes.
    fn size(&self) -> io::Result<u64>;

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
}

/// Files of the operating system.
#[derive(Debug)]
pub(crate) struct DiskFiles;

/// A file of the operating system that grows.
struct GrowingFile {
    file: BufWriter<File>,
    unsynced: u64,
}

impl GrowingFile {
    fn create(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().write(true).create_new(true).open(path)?;
        Ok(Self {
            file: BufWriter::with_capacity(1 << 20, file),
            unsynced: 0,
        })
    }
}

impl Files for DiskFiles {
    fn create_directory(&self, path: &Path) -> Result<(), Error> {
        durable::create_directory(path)
    }

    fn list(&self, directory: &Path, extension: &str) -> Result<Vec<PathBuf>, Error> {
        let mut found = Vec::new();
        for entry in fs::read_dir(directory).map_err(durable::file_error("list", directory))? {
            let path = entry
                .map_err(durable::file_error("list", directory))?
                .path();
            if path.extension() == Some(OsStr::new(extension)) {
                found.push(path);
            }
        }
        Ok(found)
    }

    fn create(&self, path: &Path) -> Result<Box<dyn NewFile>, Error> {
        let file = GrowingFile::create(path);
        Ok(Box::new(file.map_err(durable::file_error("create", path))?))
    }

    fn open(&self, path: &Path) -> Result<Arc<dyn StoredFile>, Error> {
        Ok(Arc::new(
            File::open(path).map_err(durable::file_error("open", path))?,
        ))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error> {
        durable::rename(from, to)
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        durable::remove_file(path)
    }
}

impl NewFile for GrowingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)?;
        self.unsynced += bytes.len() as u64;
        if self.unsynced >= SYNC_BYTES {
            self.sync()?;
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.flush()?;
        self.file.get_ref().sync_all()?;
        self.unsynced = 0;
        Ok(())
    }
}

impl StoredFile for File {
    fn size(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        FileExt::read_exact_at(self, buffer, offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_file_is_synced_while_it_grows() {
        let directory = tempfile::tempdir().unwrap();
        let mut file = GrowingFile::create(&directory.path().join("large")).unwrap();
        let half = SYNC_BYTES / 2;
        let bytes = vec![0; usize::try_from(half).unwrap()];
        for unsynced in [half, 0, half, 0] {
            file.write(&bytes).unwrap();
            assert_eq!(file.unsynced, unsynced);
        }
    }
}
