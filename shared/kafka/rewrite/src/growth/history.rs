//! What the broker has done with the changed batches of one connection.

use std::{cell::Cell, collections::BTreeMap};

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, ReadError, Struct, Value, correlation, response, response_body, typed::ResponseError,
};

use super::rewritten::{
    BatchSize, PartitionKey, RewrittenBatches, Sequence, TopicKey, batch_of, error_of,
    is_too_large, results,
};

/// Maximum number of topics, and of partitions, that a connection remembers.
const ENTRIES_MAX: usize = 256;
/// A larger batch is never assumed to fit, because the topic's codec may compress it worse than an earlier one.
const ASSUMED_BYTES_MAX: usize = 256 * 1024;
/// Enough for the four batches in flight behind a rejected one, however often steps evaluate them. There is a limit because
/// the producer may close the gap on another connection.
const GAP_REJECTIONS_MAX: u8 = 32;

/// Sizes that the broker has accepted, and sequence numbers that it has not.
#[derive(Debug, Default)]
pub struct BatchHistory {
    accepted: BTreeMap<TopicKey, BatchSize>,
    gaps: BTreeMap<PartitionKey, Gap>,
    has_warned: bool,
}

/// A batch that was too large, and that its producer has not sent again.
#[derive(Debug)]
struct Gap {
    at: Sequence,
    rejections_left: Cell<u8>,
}

impl BatchHistory {
    /// Returns true if the topics have accepted batches as large as these, so that they need no [`Delivery`](crate::Delivery).
    #[must_use]
    pub fn expects_to_fit(&self, batches: &RewrittenBatches) -> bool {
        batches.0.iter().all(|(key, batch)| {
            self.accepted.get(&key.topic).is_some_and(|accepted| {
                batch.size.sent <= accepted.sent.min(ASSUMED_BYTES_MAX)
                    && batch.size.decompressed <= accepted.decompressed.min(ASSUMED_BYTES_MAX)
            })
        })
    }

    /// Returns true if a `PartitionData` element would be stored before an earlier batch of its producer. Brokers reject that
    /// only if they already have a batch of that producer.
    pub(crate) fn is_out_of_order(&self, topic: &TopicKey, partition: &Struct) -> bool {
        let Some(gap) = self.gaps.get(&topic.partition(partition)) else {
            return false;
        };
        let sequence = batch_of(partition).as_ref().and_then(Sequence::of);
        let is_later = sequence.is_some_and(|sequence| sequence.is_after(gap.at));
        let left = gap
            .rejections_left
            .get()
            .checked_sub(1)
            .filter(|_| is_later);
        gap.rejections_left.set(left.unwrap_or(0));
        left.is_some()
    }

    /// Learns from the final response to `batches`, and names the settings to change where one was too large. Returns the
    /// first message of the connection about such a batch, for the log.
    ///
    /// # Errors
    /// The response is malformed.
    pub fn observe(
        &mut self,
        batches: &RewrittenBatches,
        version: i16,
        frame: &mut Bytes,
    ) -> Result<Option<String>, ReadError> {
        let mut body = response_body(frame, ApiKey::PRODUCE, version)?;
        let mut warning = None;
        for (key, result) in results(&mut body) {
            let Some(batch) = batches.0.get(&key) else {
                continue;
            };
            if batch.was_too_large || is_too_large(result) {
                self.accepted.remove(&key.topic);
            } else if error_of(result).is_none() {
                make_room(&mut self.accepted, &key.topic);
                let accepted = self.accepted.entry(key.topic.clone()).or_default();
                accepted.sent = accepted.sent.max(batch.size.sent);
                accepted.decompressed = accepted.decompressed.max(batch.size.decompressed);
            }
            if error_of(result) != Some(ResponseError::MessageTooLarge) {
                continue;
            }
            let message = format!(
                "the batch has {} bytes after the gateway's policies: raise max.message.bytes in Kafka, or lower the producer's batch.size",
                batch.size.sent
            );
            result.set("ErrorMessage", Value::from(message.clone()));
            warning = Some(message);
            if let Some(at) = batch.sequence {
                make_room(&mut self.gaps, &key);
                self.gaps.insert(
                    key,
                    Gap {
                        at,
                        rejections_left: Cell::new(GAP_REJECTIONS_MAX),
                    },
                );
            }
        }
        if warning.is_some() {
            *frame = response(ApiKey::PRODUCE, version, correlation(frame)?, &body).content();
        }
        Ok(warning.filter(|_| !std::mem::replace(&mut self.has_warned, true)))
    }
}

fn make_room<K: Ord, V>(map: &mut BTreeMap<K, V>, key: &K) {
    if map.len() >= ENTRIES_MAX && !map.contains_key(key) {
        map.pop_first();
    }
}
