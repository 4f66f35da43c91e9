//! Whole files in memory. One appears when it is synced; renaming and removing are durable at once.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::Mutex;

use super::disk::Health;
use crate::{
    Error,
    durable::file_error,
    files::{Files, NewFile, StoredFile},
};

type Contents = Arc<Mutex<BTreeMap<PathBuf, Arc<Vec<u8>>>>>;

#[derive(Debug, Default)]
pub(super) struct MemoryFiles {
    health: Arc<Health>,
    contents: Contents,
}

impl MemoryFiles {
    pub(super) fn on(health: Arc<Health>) -> Self {
        Self {
            health,
            contents: Contents::default(),
        }
    }

    fn find(&self, path: &Path) -> Result<Arc<Vec<u8>>, Error> {
        let found = self.contents.lock().get(path).cloned();
        found
            .ok_or_else(|| io::ErrorKind::NotFound.into())
            .map_err(file_error("open", path))
    }
}

struct MemoryFile {
    health: Arc<Health>,
    contents: Contents,
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Files for MemoryFiles {
    fn create_directory(&self, _path: &Path) -> Result<(), Error> {
        Ok(())
    }

    fn list(&self, directory: &Path, extension: &str) -> Result<Vec<PathBuf>, Error> {
        let contents = self.contents.lock();
        let paths = contents.keys().filter(|path| {
            path.parent() == Some(directory) && path.extension() == Some(OsStr::new(extension))
        });
        Ok(paths.cloned().collect())
    }

    fn create(&self, path: &Path) -> Result<Box<dyn NewFile>, Error> {
        self.health.check("raft snapshot")?;
        Ok(Box::new(MemoryFile {
            health: Arc::clone(&self.health),
            contents: Arc::clone(&self.contents),
            path: path.to_owned(),
            bytes: Vec::new(),
        }))
    }

    fn open(&self, path: &Path) -> Result<Arc<dyn StoredFile>, Error> {
        Ok(self.find(path)?)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error> {
        let bytes = self.find(from)?;
        let mut contents = self.contents.lock();
        contents.remove(from);
        contents.insert(to.to_owned(), bytes);
        Ok(())
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        self.contents.lock().remove(path);
        Ok(())
    }
}

impl NewFile for MemoryFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.health
            .check("raft snapshot")
            .map_err(io::Error::from)?;
        let bytes = Arc::new(std::mem::take(&mut self.bytes));
        self.contents.lock().insert(self.path.clone(), bytes);
        Ok(())
    }
}

impl StoredFile for Vec<u8> {
    fn size(&self) -> io::Result<u64> {
        Ok(self.len() as u64)
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        let found = start
            .checked_add(buffer.len())
            .and_then(|end| self.get(start..end))
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        buffer.copy_from_slice(found);
        Ok(())
    }
}
