//! Requests that do more than their names tell.

use tidegate_kafka_codec::{ApiKey, Meaning, Struct, Value, typed::ResponseError};

use crate::names::Names;

/// By this name brokers know their own tools, and let them write to internal topics.
pub(crate) const ADMIN_CLIENT: &str = "__admin_client";

/// Refuses what has no name to refuse it by.
///
/// # Errors
/// The code for all of the request.
pub(crate) fn check(key: ApiKey, request: &Struct, names: &Names) -> Result<(), ResponseError> {
    let is_empty = |field: &str| request.structs(field).next().is_none();
    match key {
        ApiKey::INIT_PRODUCER_ID
            if request.meant(Meaning::Transaction) == Some(&Value::Null)
                && !names.allow_producer_id() =>
        {
            Err(ResponseError::ClusterAuthorizationFailed)
        }
        // All topics, page by page: a page could end with a topic that the client must not know of. It asks for metadata then.
        ApiKey::DESCRIBE_TOPIC_PARTITIONS if is_empty("Topics") => {
            Err(ResponseError::UnsupportedVersion)
        }
        // Brokers would look for their own names, now and whenever a topic is created (KIP-848).
        ApiKey::CONSUMER_GROUP_HEARTBEAT
            if request
                .text("SubscribedTopicRegex")
                .is_some_and(|pattern| !pattern.is_empty()) =>
        {
            Err(ResponseError::InvalidRegularExpression)
        }
        _ => Ok(()),
    }
}
