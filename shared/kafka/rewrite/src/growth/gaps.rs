//! Keeps the batches of an idempotent producer from overtaking one that it will send again.
//!
//! A broker accepts any sequence number from a producer of which it has no batch yet. The earlier batch could then never be
//! stored, and librdkafka would even report it as delivered.

use std::{cell::RefCell, collections::BTreeMap};

use tidegate_kafka_codec::{Struct, typed::ResponseError};

use super::rewritten::{PartitionKey, Sequence, TopicKey, batch_of};

/// More partitions than a broker usually leads.
const GAPS_MAX: usize = 8192;
/// No topic has a longer name.
const NAME_BYTES_MAX: usize = 249;
/// Enough for the four batches in flight behind a rejected one, however often steps evaluate them. There is a limit because
/// the producer may close the gap on another connection.
const REJECTIONS_MAX: u8 = 32;

/// The rejected batches of one connection that have not been sent again.
#[derive(Debug, Default)]
pub(crate) struct SequenceGaps(RefCell<BTreeMap<PartitionKey, Gap>>);

#[derive(Debug)]
struct Gap {
    at: Sequence,
    /// The error for later batches.
    error: ResponseError,
    rejections_left: u8,
}

impl SequenceGaps {
    /// Notes that the gateway has rejected a `PartitionData` element.
    pub(crate) fn add_rejected(&self, topic: &TopicKey, partition: &Struct, cause: ResponseError) {
        if let Some(at) = batch_of(partition).as_ref().and_then(Sequence::of) {
            self.add(topic.partition(partition), at, cause);
        }
    }

    pub(super) fn add(&self, key: PartitionKey, at: Sequence, cause: ResponseError) {
        let error = match cause {
            // Some clients split the batch, and others renumber the later ones.
            ResponseError::MessageTooLarge => ResponseError::OutOfOrderSequenceNumber,
            _ if cause.is_retriable() => ResponseError::NotEnoughReplicas,
            _ => return,
        };
        if matches!(&key.topic, TopicKey::Name(name) if name.len() > NAME_BYTES_MAX) {
            return;
        }
        let mut gaps = self.0.borrow_mut();
        if gaps.len() < GAPS_MAX && gaps.get(&key).is_none_or(|gap| !at.is_after(gap.at)) {
            gaps.insert(
                key,
                Gap {
                    at,
                    error,
                    rejections_left: REJECTIONS_MAX,
                },
            );
        }
    }

    /// Returns the error for a `PartitionData` element that follows a gap. Any other batch closes its partition's gap.
    pub(crate) fn check(&self, topic: &TopicKey, partition: &Struct) -> Option<ResponseError> {
        let (mut gaps, key) = (self.0.borrow_mut(), topic.partition(partition));
        let gap = gaps.get_mut(&key)?;
        let sequence = batch_of(partition).as_ref().and_then(Sequence::of);
        if gap.rejections_left > 0 && sequence.is_some_and(|sequence| sequence.is_after(gap.at)) {
            gap.rejections_left -= 1;
            return Some(gap.error);
        }
        gaps.remove(&key);
        None
    }
}
