//! Sends one produce request as several, one at a time, and merges their responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Frame, ReadError, RequestHead, Struct, Value, request, response, response_body,
};

use super::{
    oversized::OversizedBatch,
    rewritten::{
        PartitionKey, RewrittenBatches, TopicKey, batch_of, elements, error_of, is_too_large,
        results,
    },
};

/// A produce request whose changed batches may be too large. No other request may reach the broker until it is complete.
#[derive(Debug)]
pub struct Delivery {
    head: RequestHead,
    /// The latest request.
    request: Struct,
    /// The response to the first request.
    response: Option<Struct>,
    oversized: BTreeMap<PartitionKey, OversizedBatch>,
}

/// What follows a response in a [`Delivery`].
#[derive(Debug)]
pub enum DeliveryAction {
    /// Send its next request.
    Continue,
    /// Each batch is stored or has failed.
    Complete {
        /// The response to the whole request, as if from the broker.
        response: Bytes,
        /// Whether it has an error.
        has_failed: bool,
        /// The number of records that were stored although their batch has failed.
        stored_before_failure: i64,
    },
}

impl Delivery {
    /// Starts with a request that is ready for the broker. One with `acks=0` is sent with `acks=1`.
    ///
    /// # Errors
    /// The request is malformed.
    pub fn new(frame: &Bytes) -> Result<Self, ReadError> {
        let head = RequestHead::read(frame)?;
        let mut request = head.read_body(frame)?;
        if request.int("Acks") == Some(0) {
            request.set("Acks", Value::Int(1));
        }
        Ok(Self {
            head,
            request,
            response: None,
            oversized: BTreeMap::new(),
        })
    }

    /// Returns the request to send.
    #[must_use]
    pub fn request(&self) -> Frame {
        request(&self.head, &self.request)
    }

    /// Takes the response to that request.
    ///
    /// # Errors
    /// The response is malformed, or lacks a partition.
    pub fn advance(
        &mut self,
        frame: &Bytes,
        rewritten: &mut RewrittenBatches,
    ) -> Result<DeliveryAction, ReadError> {
        let RequestHead {
            version,
            correlation,
            ..
        } = self.head;
        let mut latest = response_body(frame, ApiKey::PRODUCE, version)?;
        let is_left = self.prepare_next(&mut latest, rewritten)?;
        let merged = self.response.get_or_insert_with(|| latest.clone());
        let throttle = merged
            .int("ThrottleTimeMs")
            .max(latest.int("ThrottleTimeMs"));
        merged.set("ThrottleTimeMs", Value::Int(throttle.unwrap_or_default()));
        if is_left {
            return Ok(DeliveryAction::Continue);
        }
        let (mut has_failed, mut stored_before_failure) = (false, 0);
        for (key, result) in results(merged) {
            if let Some(mut batch) = self.oversized.remove(&key) {
                stored_before_failure += batch.stored_before_failure();
                // The first response has no address for a leader that a later one names.
                if let Some(leader) = result.get("CurrentLeader") {
                    batch.result.set("CurrentLeader", leader.clone());
                }
                *result = batch.result;
            }
            has_failed |= error_of(result).is_some();
        }
        let response = response(ApiKey::PRODUCE, version, correlation, merged).content();
        Ok(DeliveryAction::Complete {
            response,
            has_failed,
            stored_before_failure,
        })
    }

    /// Leaves only the records to send next in the request. Returns true if there are any.
    fn prepare_next(
        &mut self,
        response: &mut Struct,
        rewritten: &mut RewrittenBatches,
    ) -> Result<bool, ReadError> {
        let mut results: BTreeMap<_, _> = results(response).collect();
        let mut topics = Vec::new();
        for topic in elements(&mut self.request, "TopicData") {
            let (topic_key, mut partitions) = (TopicKey::of(topic), Vec::new());
            for partition in elements(topic, "PartitionData") {
                let key = topic_key.partition(partition);
                let result = match results.remove(&key) {
                    Some(result) => result,
                    // The client gets the first response as it is.
                    None if self.response.is_none() => continue,
                    None => return Err(ReadError::InvalidLength),
                };
                if is_too_large(result)
                    && let Some(known) = rewritten.0.get_mut(&key)
                    && !known.was_too_large
                    && let Some(batch) = batch_of(partition)
                {
                    known.was_too_large = true;
                    self.oversized
                        .insert(key.clone(), OversizedBatch::new(batch, result.clone()));
                }
                if let Some(records) = self
                    .oversized
                    .get_mut(&key)
                    .and_then(|batch| batch.advance(result))
                {
                    partition.set("Records", Value::Bytes(records));
                    partitions.push(Value::Struct(partition.clone()));
                }
            }
            if !partitions.is_empty() {
                topic.set("PartitionData", Value::List(partitions));
                topics.push(Value::Struct(topic.clone()));
            }
        }
        let is_left = !topics.is_empty();
        self.request.set("TopicData", Value::List(topics));
        Ok(is_left)
    }
}
