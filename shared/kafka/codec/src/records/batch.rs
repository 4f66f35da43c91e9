//! Batches and their headers.

use bytes::Bytes;

use super::{Compression, RecordError, Records};

/// Offset and length come before what the length counts.
pub(super) const LENGTH_END: usize = 12;
/// Where the version of the format is, in all formats.
const MAGIC: usize = 16;
/// The checksum, and where what it covers begins.
pub(super) const CHECKSUM: usize = 17;
pub(super) const CHECKED: usize = 21;
/// Where the number of records is.
pub(super) const COUNT: usize = 57;
/// Where records begin.
pub(super) const HEADER_BYTES: usize = 61;

/// Bits of the attributes.
pub(super) const COMPRESSION_BITS: i16 = 0b111;
const IS_APPEND_TIME: i16 = 1 << 3;
const IS_TRANSACTIONAL: i16 = 1 << 4;
const IS_CONTROL: i16 = 1 << 5;

/// A part of the records of a partition.
#[derive(Clone, Debug, PartialEq)]
pub enum Chunk {
    /// A batch of the present format.
    Batch(Batch),
    /// One of a format that brokers have stopped writing but still hold.
    Old(Bytes),
    /// The beginning of a batch that a broker cut off at the most bytes it was asked for.
    Rest(Bytes),
}

/// Walks over the records of a partition.
pub fn chunks(records: &Bytes) -> impl Iterator<Item = Result<Chunk, RecordError>> {
    let mut left = records.clone();
    std::iter::from_fn(move || {
        if left.is_empty() {
            return None;
        }
        let chunk = next(&mut left);
        if chunk.is_err() {
            left.clear();
        }
        Some(chunk)
    })
}

fn next(left: &mut Bytes) -> Result<Chunk, RecordError> {
    let (Some(length), Some(magic)) = (field(left, 8).map(i32::from_be_bytes), left.get(MAGIC))
    else {
        return Ok(Chunk::Rest(std::mem::take(left)));
    };
    let is_old = matches!(magic, 0 | 1);
    if !is_old && *magic != 2 {
        return Err(RecordError::Malformed);
    }
    let length = usize::try_from(length).map_err(|_negative| RecordError::Malformed)?;
    let length = length
        .checked_add(LENGTH_END)
        .ok_or(RecordError::Malformed)?;
    if length > left.len() {
        return Ok(Chunk::Rest(std::mem::take(left)));
    }
    if length <= MAGIC || (!is_old && length < HEADER_BYTES) {
        return Err(RecordError::Malformed);
    }
    let bytes = left.split_to(length);
    Ok(match is_old {
        true => Chunk::Old(bytes),
        false => Chunk::Batch(Batch { bytes }),
    })
}

/// A whole batch of the present format.
#[derive(Clone, Debug, PartialEq)]
pub struct Batch {
    /// At least a header.
    bytes: Bytes,
}

/// A number of the header.
fn field<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

impl Batch {
    fn number<const N: usize>(&self, at: usize) -> [u8; N] {
        // All fields lie in the header, which every batch has.
        field(&self.bytes, at).unwrap_or([0; N])
    }

    /// The batch as it came.
    #[must_use]
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The offset from which records count theirs.
    #[must_use]
    pub fn base_offset(&self) -> i64 {
        i64::from_be_bytes(self.number(0))
    }

    pub(super) fn attributes(&self) -> i16 {
        i16::from_be_bytes(self.number(CHECKED))
    }

    /// How records are compressed.
    ///
    /// # Errors
    /// [`RecordError::UnknownCompression`]
    pub fn compression(&self) -> Result<Compression, RecordError> {
        Compression::of(self.attributes() & COMPRESSION_BITS)
    }

    /// Whether it tells consumers what became of a transaction. Such a batch has no records for applications.
    #[must_use]
    pub fn is_control(&self) -> bool {
        self.attributes() & IS_CONTROL != 0
    }

    /// Whether it belongs to a transaction.
    #[must_use]
    pub fn is_transactional(&self) -> bool {
        self.attributes() & IS_TRANSACTIONAL != 0
    }

    /// Whether the producer has an id, by which the broker drops what comes twice.
    #[must_use]
    pub fn is_idempotent(&self) -> bool {
        i64::from_be_bytes(self.number(43)) >= 0
    }

    /// Number of records, as the header has it; negative only if it is no batch of anybody's.
    #[must_use]
    pub fn count(&self) -> i32 {
        i32::from_be_bytes(self.number(COUNT))
    }

    /// When a record was made, in milliseconds since 1970: by its producer or, if the topic is so configured, by the broker.
    #[must_use]
    pub fn timestamp_ms(&self, record: &super::Record) -> i64 {
        match self.attributes() & IS_APPEND_TIME {
            0 => i64::from_be_bytes(self.number(27)).wrapping_add(record.timestamp_delta),
            _ => i64::from_be_bytes(self.number(35)),
        }
    }

    /// The offset of a record.
    #[must_use]
    pub fn offset(&self, record: &super::Record) -> i64 {
        self.base_offset().wrapping_add(record.offset_delta.into())
    }

    /// The records, decompressed to at most `bytes_max` bytes.
    ///
    /// # Errors
    /// The batch is damaged or too long.
    pub fn records(&self, bytes_max: usize) -> Result<Records, RecordError> {
        let checked = self.bytes.get(CHECKED..).unwrap_or_default();
        if crc32c::crc32c(checked) != u32::from_be_bytes(self.number(CHECKSUM)) {
            return Err(RecordError::Checksum);
        }
        let count = u32::try_from(self.count()).map_err(|_negative| RecordError::Malformed)?;
        let content = self.bytes.slice(HEADER_BYTES..);
        let content = match count {
            // Compaction leaves empty batches, whose compression says nothing.
            0 => Bytes::new(),
            _ => self.compression()?.decompress(content, bytes_max)?,
        };
        Ok(Records::new(content, count))
    }
}
