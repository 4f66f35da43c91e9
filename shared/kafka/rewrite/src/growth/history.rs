//! What the broker has done with the changed batches of one connection.

use std::collections::BTreeMap;

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, ReadError, Value, correlation, peek_errors, response, response_body,
    typed::ResponseError,
};

use super::{
    gaps::SequenceGaps,
    rewritten::{BatchSize, RewrittenBatches, TopicKey, error_of, is_too_large, results},
};

/// Maximum number of topics that a connection remembers.
const TOPICS_MAX: usize = 256;
/// A larger batch is never assumed to fit, because the topic's codec may compress it worse than an earlier one.
const ASSUMED_BYTES_MAX: usize = 256 * 1024;

/// Sizes that the broker has accepted, and sequence numbers that it has not.
#[derive(Debug, Default)]
pub struct BatchHistory {
    accepted: BTreeMap<TopicKey, BatchSize>,
    pub(crate) gaps: SequenceGaps,
    has_warned: bool,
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
        let mut has_failed = batches.0.values().any(|batch| batch.was_too_large);
        peek_errors(frame, ApiKey::PRODUCE, version, &mut |_code| {
            has_failed = true
        })?;
        // The usual response confirms what is known, and is not worth decoding.
        if !has_failed && self.expects_to_fit(batches) {
            return Ok(None);
        }
        let mut body = response_body(frame, ApiKey::PRODUCE, version)?;
        let mut warning = None;
        for (key, result) in results(&mut body) {
            let Some(batch) = batches.0.get(&key) else {
                continue;
            };
            if batch.was_too_large || is_too_large(result) {
                self.accepted.remove(&key.topic);
            } else if error_of(result).is_none() {
                if self.accepted.len() >= TOPICS_MAX && !self.accepted.contains_key(&key.topic) {
                    self.accepted.pop_first();
                }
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
                self.gaps.add(key, at, ResponseError::MessageTooLarge);
            }
        }
        if warning.is_some() {
            *frame = response(ApiKey::PRODUCE, version, correlation(frame)?, &body).content();
        }
        Ok(warning.filter(|_| !std::mem::replace(&mut self.has_warned, true)))
    }
}
