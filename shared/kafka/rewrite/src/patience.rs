//! How long a broker may take to answer: some requests say so themselves.

use std::time::Duration;

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, RequestHead, Value};

/// How long a group may take to agree if its member did not say: what Java clients ask for.
pub(crate) const REBALANCE: Duration = Duration::from_mins(5);

/// The time a request grants the broker, beyond that which any answer takes.
pub(crate) fn patience(head: &RequestHead, frame: &Bytes) -> Result<Duration, ReadError> {
    let field = match head.key {
        ApiKey::FETCH | ApiKey::SHARE_FETCH => "MaxWaitMs",
        // The first version had one time for both.
        ApiKey::JOIN_GROUP if head.version == 0 => "SessionTimeoutMs",
        ApiKey::JOIN_GROUP => "RebalanceTimeoutMs",
        ApiKey::CREATE_TOPICS => "timeoutMs",
        ApiKey::PRODUCE
        | ApiKey::LIST_OFFSETS
        | ApiKey::DELETE_TOPICS
        | ApiKey::DELETE_RECORDS
        | ApiKey::CREATE_PARTITIONS
        | ApiKey::ELECT_LEADERS
        | ApiKey::ALTER_PARTITION_REASSIGNMENTS
        | ApiKey::LIST_PARTITION_REASSIGNMENTS => "TimeoutMs",
        _ => return Ok(Duration::ZERO),
    };
    let asked = head.peek(frame, field)?;
    let milliseconds = asked.as_ref().and_then(Value::as_int).unwrap_or_default();
    Ok(Duration::from_millis(
        u64::try_from(milliseconds).unwrap_or_default(),
    ))
}
