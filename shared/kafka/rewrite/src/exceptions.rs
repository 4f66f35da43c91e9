//! Requests whose effects go beyond the resources they name.

use tidegate_kafka_codec::{ApiKey, FieldRole, Struct, Value, typed::ResponseError};

use crate::names::Names;

/// Client ID by which brokers recognise their own tools, which may write to internal topics.
pub(crate) const ADMIN_CLIENT: &str = "__admin_client";

/// Rejects requests that cannot be authorised by resource name.
///
/// # Errors
/// The error code for the whole request.
pub(crate) fn check(key: ApiKey, request: &Struct, names: &Names) -> Result<(), ResponseError> {
    let is_empty = |field: &str| request.structs(field).next().is_none();
    match key {
        ApiKey::INIT_PRODUCER_ID
            if request.by_role(FieldRole::Transaction) == Some(&Value::Null)
                && !names.allows_producer_id() =>
        {
            Err(ResponseError::ClusterAuthorizationFailed)
        }
        // A paginated listing of all topics: a page's cursor could name a hidden topic. The client
        // falls back to `Metadata`.
        ApiKey::DESCRIBE_TOPIC_PARTITIONS if is_empty("Topics") => {
            Err(ResponseError::UnsupportedVersion)
        }
        // Brokers would match the pattern against broker-side names, now and whenever a topic is
        // created (KIP-848).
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
