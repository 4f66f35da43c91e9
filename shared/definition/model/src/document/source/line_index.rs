//! The line of each field and list item of a document.

use std::hash::{DefaultHasher, Hasher as _};

/// Longer paths are not recorded, which bounds the time for hashing.
const PATH_BYTES_MAX: usize = 256;

/// Lines by path. It stores hashes, because the paths of a document can be a hundred times its size.
#[derive(Debug, Default)]
pub(in crate::document) struct LineIndex(Vec<(u64, usize)>);

impl LineIndex {
    pub(super) fn record(&mut self, path: &str, line: usize) {
        if path.len() <= PATH_BYTES_MAX {
            self.0.push((hash(path), line));
        }
    }

    /// Must be called before [`Self::get`].
    pub(in crate::document) fn sort(&mut self) {
        self.0.sort_unstable();
    }

    pub(in crate::document) fn get(&self, path: &str) -> Option<usize> {
        let hash = (path.len() <= PATH_BYTES_MAX).then(|| hash(path))?;
        let position = self.0.binary_search_by_key(&hash, |entry| entry.0).ok()?;
        Some(self.0[position].1)
    }
}

fn hash(path: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(path.as_bytes());
    hasher.finish()
}
