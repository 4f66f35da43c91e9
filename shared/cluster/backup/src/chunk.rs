//! Content-defined chunking of state records, with boundaries chosen by key. Pure.
//!
//! A record is: table number (1 byte), key length and value length (4 bytes each, big-endian), key,
//! value.

use bytes::Bytes;

use crate::Hash;

/// Minimum chunk size for a boundary: small enough that a change costs little, large enough that
/// the index of a large state stays small.
const CHUNK_BYTES_MIN: usize = 64 * 1024;
/// Size at which a chunk is closed regardless of its keys.
const CHUNK_BYTES_SOFT: usize = 1024 * 1024;
/// Largest chunk: one more record of the largest size may follow the soft limit.
pub const CHUNK_BYTES_MAX: usize = 64 * 1024 * 1024;
/// One in this many keys is a chunk boundary.
const BOUNDARY_DIVISOR: u8 = 64;
const PREFIX_BYTES: usize = 9;

/// Returns the content hash that identifies a chunk.
#[must_use]
pub fn chunk_id(chunk: &[u8]) -> Hash {
    *blake3::hash(chunk).as_bytes()
}

/// Groups records into chunks.
#[derive(Debug, Default)]
pub struct Chunker {
    chunk: Vec<u8>,
    table: u8,
    /// The chunk is complete; the next record starts another.
    is_complete: bool,
}

impl Chunker {
    /// Adds a record. Returns the previous chunk if it is complete.
    pub fn push(&mut self, table: u8, key: &[u8], value: &[u8]) -> Option<Bytes> {
        let before = if self.is_complete || table != self.table {
            self.finish()
        } else {
            None
        };
        self.table = table;
        self.chunk.push(table);
        for part in [key, value] {
            let length = u32::try_from(part.len()).unwrap_or(u32::MAX);
            self.chunk.extend(length.to_be_bytes());
        }
        self.chunk.extend(key);
        self.chunk.extend(value);
        let length = self.chunk.len();
        self.is_complete =
            length >= CHUNK_BYTES_SOFT || (length >= CHUNK_BYTES_MIN && is_boundary(key));
        before
    }

    /// Returns the remaining chunk, if any.
    pub fn finish(&mut self) -> Option<Bytes> {
        self.is_complete = false;
        let chunk = std::mem::take(&mut self.chunk);
        (!chunk.is_empty()).then(|| chunk.into())
    }
}

/// Depends only on the key, so boundaries are the same in every backup.
fn is_boundary(key: &[u8]) -> bool {
    blake3::hash(key).as_bytes()[0].is_multiple_of(BOUNDARY_DIVISOR)
}

/// One record of a chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record<'a> {
    /// Number of its table.
    pub table: u8,
    /// Its key.
    pub key: &'a [u8],
    /// Its value.
    pub value: &'a [u8],
}

/// Iterates over the records of a chunk. A truncated record yields a final `None`.
pub fn records(chunk: &[u8]) -> impl Iterator<Item = Option<Record<'_>>> {
    let mut rest = chunk;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let record = split_record(rest);
        rest = record.map_or(&[], |(_, tail)| tail);
        Some(record.map(|(record, _)| record))
    })
}

fn split_record(bytes: &[u8]) -> Option<(Record<'_>, &[u8])> {
    let (prefix, rest) = bytes.split_at_checked(PREFIX_BYTES)?;
    let (table, lengths) = prefix.split_first()?;
    let (key, value) = lengths.split_at_checked(4)?;
    let length = |bytes: &[u8]| -> Option<usize> {
        usize::try_from(u32::from_be_bytes(bytes.try_into().ok()?)).ok()
    };
    let (key, rest) = rest.split_at_checked(length(key)?)?;
    let (value, rest) = rest.split_at_checked(length(value)?)?;
    let record = Record {
        table: *table,
        key,
        value,
    };
    Some((record, rest))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    type Records = BTreeMap<(u8, Vec<u8>), Vec<u8>>;

    fn chunks(all: &Records) -> Vec<Bytes> {
        let mut chunker = Chunker::default();
        let mut chunks = Vec::new();
        for ((table, key), value) in all {
            chunks.extend(chunker.push(*table, key, value));
        }
        chunks.extend(chunker.finish());
        chunks
    }

    /// Records whose values may exceed the minimum chunk size.
    fn some_records() -> impl Strategy<Value = Records> {
        let key = (0..4_u8, prop::collection::vec(any::<u8>(), 0..9));
        let value = (any::<u8>(), 0..90_000_usize).prop_map(|(byte, length)| vec![byte; length]);
        prop::collection::btree_map(key, value, 0..20)
    }

    proptest! {
        #[test]
        fn records_round_trip(all in some_records()) {
            let mut read = Records::new();
            for chunk in chunks(&all) {
                for record in records(&chunk) {
                    let record = record.unwrap();
                    read.insert((record.table, record.key.to_vec()), record.value.to_vec());
                }
            }
            prop_assert_eq!(read, all);
        }

        #[test]
        fn garbage_terminates_without_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            prop_assert!(records(&bytes).count() <= bytes.len());
        }
    }

    #[test]
    fn a_small_change_leaves_most_chunks_as_they_were() {
        let record = |number: u32| ((1, number.to_be_bytes().to_vec()), vec![7; 600]);
        let mut all: Records = (0..10_000).step_by(2).map(record).collect();
        let before = chunks(&all);
        assert!(before.len() > 20, "{}", before.len());
        all.extend([record(5_001)]);
        all.remove(&(1, 8_000_u32.to_be_bytes().to_vec()));
        let new = chunks(&all);
        let new = new.iter().filter(|chunk| !before.contains(chunk)).count();
        assert!(new <= 4, "{new} of {} chunks changed", before.len());
    }
}
