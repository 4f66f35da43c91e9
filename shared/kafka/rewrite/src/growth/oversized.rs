//! Finds a form in which the broker stores a batch that it has rejected as too large.

use bytes::Bytes;
use tidegate_kafka_codec::{Struct, Value, records::Batch, typed::ResponseError};

use super::rewritten::{elements, error_of, is_too_large};
use crate::records::BATCH_BYTES_MAX;

/// The first part has at least one in this many records. Further round trips would let the producer time out and retry.
const PARTS_MAX: i32 = 64;
/// The base offset of parts with other records between them. librdkafka would count up from -1 to valid offsets.
const UNKNOWN_OFFSET: i64 = i32::MIN as i64;

/// One batch, which is first compressed and then halved until it fits.
#[derive(Debug)]
pub(super) struct OversizedBatch {
    /// What is not stored yet, the last records first.
    parts: Vec<Batch>,
    /// The fewest records of the first part; `None` until compression has been tried. The first part is as large as any single
    /// record, so that a record that can never fit fails the batch before anything is stored.
    first_count_min: Option<i32>,
    stored: i64,
    /// The `PartitionResponses` element for the producer.
    pub(super) result: Struct,
}

impl OversizedBatch {
    pub(super) fn new(batch: Batch, result: Struct) -> Self {
        Self {
            parts: vec![batch],
            first_count_min: None,
            stored: 0,
            result,
        }
    }

    /// Takes the broker's result for what was sent last. Returns the records to send next; `None` once the result is final.
    pub(super) fn advance(&mut self, result: &Struct) -> Option<Bytes> {
        let sent = self.parts.pop()?;
        let Some(error) = error_of(result) else {
            self.add_stored(sent.count(), result);
            return self.parts.last().map(|next| next.bytes().clone());
        };
        if is_too_large(result)
            && let Some(smaller) = self.reduce(sent)
        {
            return Some(smaller);
        }
        self.result = result.clone();
        if self.stored > 0 {
            self.report_partial_failure(error);
        }
        None
    }

    /// Returns how many records were stored although the batch has failed.
    pub(super) fn stored_before_failure(&self) -> i64 {
        error_of(&self.result).map_or(0, |_| self.stored)
    }

    fn reduce(&mut self, batch: Batch) -> Option<Bytes> {
        if self.first_count_min.is_none() {
            let count = batch.count_reaching_largest(BATCH_BYTES_MAX).ok()?;
            self.first_count_min = Some(count.max(batch.count() / PARTS_MAX));
            let compressed = batch.recompressed(BATCH_BYTES_MAX).ok()?;
            if compressed.bytes().len() < batch.bytes().len() {
                // If this does not fit either, the parts keep the producer's codec.
                self.parts.push(batch);
                return Some(compressed.bytes().clone());
            }
        }
        let count_min = self.first_count_min.filter(|_| self.stored == 0);
        let count = (batch.count() / 2).max(count_min.unwrap_or(1));
        let [first, second] = batch.split(count, BATCH_BYTES_MAX).ok()??;
        let records = first.bytes().clone();
        self.parts.extend([second, first]);
        Some(records)
    }

    fn add_stored(&mut self, count: i32, result: &Struct) {
        let expected = self
            .result
            .int("BaseOffset")
            .map(|base| base.saturating_add(self.stored));
        if self.stored == 0 {
            self.result = result.clone();
        } else if result.int("BaseOffset") != expected {
            self.result.set("BaseOffset", Value::Int(UNKNOWN_OFFSET));
        }
        self.stored += i64::from(count);
    }

    fn report_partial_failure(&mut self, cause: ResponseError) {
        let stored = self.stored;
        let (error, remedy) = match cause {
            // The Java client would split the batch, and send the stored records again.
            ResponseError::MessageTooLarge => (
                ResponseError::RecordListTooLarge,
                "; raise max.message.bytes in Kafka",
            ),
            // Clients would retry, and store the first records each time.
            ResponseError::CorruptMessage => (ResponseError::InvalidRecord, ""),
            // This code tells clients that records may have been stored.
            _ if cause.is_retriable() => (ResponseError::RequestTimedOut, ""),
            _ => (cause, ""),
        };
        let message = format!(
            "the gateway split the batch, and only its first {stored} records were stored: {cause}{remedy}"
        );
        self.result
            .set("ErrorCode", Value::Int(error.code().into()));
        self.result.set("ErrorMessage", Value::from(message));
        for record in elements(&mut self.result, "RecordErrors") {
            let index = record.int("BatchIndex").unwrap_or_default();
            record.set("BatchIndex", Value::Int(index + stored));
        }
    }
}
