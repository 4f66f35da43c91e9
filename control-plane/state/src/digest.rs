//! One hash over a whole state, for comparing replicas.

use std::slice;

use crate::{ReadError, StateReader, Table, bounds::SCAN_PAGE};

/// A BLAKE3-256 hash.
pub type Hash = [u8; 32];

/// Hashes every entry of every table, in order. Reads everything: not for the request path.
///
/// # Errors
/// When the state cannot be read.
pub fn digest(reader: &dyn StateReader) -> Result<Hash, ReadError> {
    let mut digest = Digest::default();
    for table in Table::ALL {
        let mut after = None;
        loop {
            let page = reader.scan(table, &[], after.as_deref(), SCAN_PAGE)?;
            for (key, value) in &page {
                digest.add(table, key, value);
            }
            match page.into_iter().next_back() {
                Some((key, _)) => after = Some(key),
                None => break,
            }
        }
    }
    Ok(digest.finish())
}

/// Incremental state hash. Entries must be added in [`Table::ALL`] order, then key order.
#[derive(Debug, Clone)]
pub struct Digest {
    hasher: blake3::Hasher,
    current: Option<Table>,
    /// Tables not started yet. Each name is hashed even if the table is empty.
    rest: slice::Iter<'static, Table>,
}

impl Default for Digest {
    fn default() -> Self {
        Self {
            hasher: blake3::Hasher::new(),
            current: None,
            rest: Table::ALL.iter(),
        }
    }
}

impl Digest {
    /// Adds the next entry.
    pub fn add(&mut self, table: Table, key: &[u8], value: &[u8]) {
        while self.current != Some(table) && self.begin_next() {}
        hash_part(&mut self.hasher, key);
        hash_part(&mut self.hasher, value);
    }

    /// The hash over everything.
    #[must_use]
    pub fn finish(mut self) -> Hash {
        while self.begin_next() {}
        *self.hasher.finalize().as_bytes()
    }

    /// False when there is no table left.
    fn begin_next(&mut self) -> bool {
        self.current = self.rest.next().copied();
        if let Some(table) = self.current {
            hash_part(&mut self.hasher, table.name().as_bytes());
        }
        self.current.is_some()
    }
}

/// Hashes the length first, so that moving a byte from one part to the next changes the digest.
pub(crate) fn hash_part(hasher: &mut blake3::Hasher, part: &[u8]) {
    let length = u64::try_from(part.len()).unwrap_or(u64::MAX);
    hasher.update(&length.to_be_bytes());
    hasher.update(part);
}
