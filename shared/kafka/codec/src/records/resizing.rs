//! Makes a produced batch smaller. Each function decompresses it to at most `bytes_max` bytes.

use super::batch::{
    CHECKED, COMPRESSION_BITS, COUNT, HEADER_BYTES, LAST_OFFSET_DELTA, MAX_TIMESTAMP,
};
use super::builder::{finish, set_length_and_checksum};
use super::{Batch, Record, RecordError, Records};

/// The size of a batch with only the largest record of another.
#[derive(Clone, Copy, Debug)]
pub struct LargestRecord {
    /// With the producer's compression.
    pub sent: usize,
    /// Without compression.
    pub decompressed: usize,
    /// How many of the other batch's first records are together as large.
    pub count_reaching: i32,
}

impl Batch {
    /// Returns the same batch with stronger compression. It need not be smaller.
    ///
    /// # Errors
    /// As [`Batch::records`].
    pub fn recompressed(&self, bytes_max: usize) -> Result<Self, RecordError> {
        let (mut records, codec) = (self.records(bytes_max)?, self.compression()?);
        let mut bytes = self.header_with(&[]);
        let used = codec
            .compress_better(records.content_mut(), &mut bytes)
            .map_err(|_reason| RecordError::Corrupt(codec))?;
        let attributes = (self.attributes() & !COMPRESSION_BITS) | used as i16;
        bytes[CHECKED..CHECKED + 2].copy_from_slice(&attributes.to_be_bytes());
        set_length_and_checksum(&mut bytes)?;
        Ok(Self {
            bytes: bytes.into(),
        })
    }

    /// Measures its largest record.
    ///
    /// # Errors
    /// As [`Batch::records`].
    pub fn largest_record(&self, bytes_max: usize) -> Result<LargestRecord, RecordError> {
        let mut all = self.records(bytes_max)?;
        let (mut first, mut record) = (all.clone(), Record::default());
        let (mut largest, mut bytes, mut count_reaching) = (Vec::new(), 0, 0);
        while all.read(&mut record)? {
            if all.last().len() > largest.len() {
                largest = all.last().to_vec();
            }
        }
        while bytes < largest.len() && first.read(&mut record)? {
            bytes += first.last().len();
            count_reaching += 1;
        }
        Ok(LargestRecord {
            sent: finish(self.header_with(&[]), &largest, self.compression()?)?.len(),
            decompressed: HEADER_BYTES + largest.len(),
            count_reaching,
        })
    }

    /// Returns a batch of the first `count` records, and one of the others. `None` if one would be empty, or if the batch has
    /// sequence numbers: brokers recognise a retry only of a producer's last five batches, which may all be in flight.
    ///
    /// # Errors
    /// As [`Batch::records`].
    pub fn split(&self, count: i32, bytes_max: usize) -> Result<Option<[Self; 2]>, RecordError> {
        if self.is_idempotent() || !(1..self.count()).contains(&count) {
            return Ok(None);
        }
        let mut records = self.records(bytes_max)?;
        let first = self.part(&mut records, count)?;
        Ok(Some([
            first,
            self.part(&mut records, self.count() - count)?,
        ]))
    }

    fn part(&self, records: &mut Records, count: i32) -> Result<Self, RecordError> {
        let (mut content, mut record) = (Vec::new(), Record::default());
        let mut latest = i64::MIN;
        for delta in 0..count {
            records.read(&mut record)?;
            record.offset_delta = delta;
            record.write(&mut content);
            latest = latest.max(self.timestamp_ms(&record));
        }
        let header = self.header_with(&[
            (LAST_OFFSET_DELTA, &(count - 1).to_be_bytes()),
            (MAX_TIMESTAMP, &latest.to_be_bytes()),
            (COUNT, &count.to_be_bytes()),
        ]);
        finish(header, &content, self.compression()?).map(|bytes| Self { bytes })
    }
}
