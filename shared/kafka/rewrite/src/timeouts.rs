//! Broker-side timeouts that requests specify.

use std::time::Duration;

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, RequestHead, Value};

/// Rebalance timeout if the member has not specified one; the default of Java clients.
pub(crate) const DEFAULT_REBALANCE_TIMEOUT: Duration = Duration::from_mins(5);

/// Returns how long a request allows the broker to wait, on top of normal latency.
pub(crate) fn broker_timeout(head: &RequestHead, frame: &Bytes) -> Result<Duration, ReadError> {
    let field = match head.key {
        ApiKey::FETCH | ApiKey::SHARE_FETCH => "MaxWaitMs",
        // Version 0 uses the session timeout for rebalances too.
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
    let value = head.peek(frame, field)?;
    let milliseconds = value.as_ref().and_then(Value::as_int).unwrap_or_default();
    Ok(Duration::from_millis(
        u64::try_from(milliseconds).unwrap_or_default(),
    ))
}
