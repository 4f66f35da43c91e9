//! Encodes the batches of a producer.

use bytes::{BufMut as _, Bytes};

use super::batch::{CHECKED, CHECKSUM, HEADER_BYTES, LENGTH_END};
use super::{Compression, Record, RecordError};

/// A batch of an idempotent producer.
#[derive(Debug)]
pub struct NewBatch {
    /// The ID that the cluster gave the producer.
    pub producer_id: i64,
    /// The epoch of that ID.
    pub producer_epoch: i16,
    /// The sequence number of the first record.
    pub sequence: i32,
    /// The time that the records' deltas are relative to, in Unix milliseconds.
    pub timestamp_ms: i64,
    /// How to compress the records.
    pub compression: Compression,
    /// The records; their offset deltas are ignored.
    pub records: Vec<Record>,
}

impl NewBatch {
    /// Encodes it.
    ///
    /// # Errors
    /// It has more than 2 GiB, or cannot be compressed.
    pub fn encode(mut self) -> Result<Bytes, RecordError> {
        let (mut content, mut count, mut latest) = (Vec::new(), 0, 0);
        for record in &mut self.records {
            record.offset_delta = count;
            record.write(&mut content);
            latest = latest.max(record.timestamp_delta);
            count += 1;
        }
        let mut bytes = Vec::with_capacity(HEADER_BYTES + content.len());
        // The broker assigns the base offset and the leader epoch. Length and checksum follow below.
        bytes.put_bytes(0, LENGTH_END);
        bytes.put_i32(-1);
        bytes.put_i8(2);
        bytes.put_u32(0);
        bytes.put_i16(self.compression as i16);
        bytes.put_i32(count - 1);
        bytes.put_i64(self.timestamp_ms);
        bytes.put_i64(self.timestamp_ms.saturating_add(latest));
        bytes.put_i64(self.producer_id);
        bytes.put_i16(self.producer_epoch);
        bytes.put_i32(self.sequence);
        bytes.put_i32(count);
        finish(bytes, &content, self.compression)
    }
}

/// Appends the compressed records to a batch header, and sets its length and checksum.
pub(super) fn finish(
    header: Vec<u8>,
    content: &[u8],
    compression: Compression,
) -> Result<Bytes, RecordError> {
    let mut bytes = compression
        .compress(content, header)
        .map_err(|_reason| RecordError::Corrupt(compression))?;
    set_length_and_checksum(&mut bytes)?;
    Ok(bytes.into())
}

pub(super) fn set_length_and_checksum(bytes: &mut [u8]) -> Result<(), RecordError> {
    let length = i32::try_from(bytes.len() - LENGTH_END).map_err(|_long| RecordError::Malformed)?;
    bytes[LENGTH_END - 4..LENGTH_END].copy_from_slice(&length.to_be_bytes());
    let checksum = crc32c::crc32c(&bytes[CHECKED..]);
    bytes[CHECKSUM..CHECKED].copy_from_slice(&checksum.to_be_bytes());
    Ok(())
}
