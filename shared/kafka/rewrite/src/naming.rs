//! Determines which resource type a string field names. Most fields have a fixed type; some have it
//! in a sibling field.

use tidegate_kafka_codec::{ApiKey, Field, FieldRole, Layout, Shape, Struct};
use tidegate_policy::KafkaResource;

/// Fields that hold names.
pub(crate) const NAMES: &[FieldRole] = &[
    FieldRole::Topic,
    FieldRole::Group,
    FieldRole::Transaction,
    FieldRole::Resource,
    FieldRole::Subscription,
    FieldRole::Assignment,
];

/// Context for interpreting the names in a request and its response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NameContext {
    key: ApiKey,
    /// Resource type of a `FindCoordinator` key.
    coordinator_key_type: KafkaResource,
    /// Whether the group's members are consumers. Others, such as Kafka Connect workers, exchange
    /// their own formats.
    pub(crate) is_consumer: bool,
}

impl NameContext {
    /// Creates the context of a request. Old `SyncGroup` versions have no protocol type, so the
    /// caller supplies the last known one.
    pub(crate) fn new(key: ApiKey, request: &Struct, was_consumer: bool) -> Self {
        Self {
            key,
            coordinator_key_type: match request.int("KeyType") {
                None | Some(0) => KafkaResource::Group,
                Some(1) => KafkaResource::TransactionalId,
                Some(_) => KafkaResource::Cluster,
            },
            is_consumer: is_consumer_protocol(request).unwrap_or(was_consumer),
        }
    }

    /// Returns the resource type that a field names; `kind` is the sibling `ResourceType`.
    pub(crate) fn resource(&self, field: &Field, kind: Option<i64>) -> Option<KafkaResource> {
        Some(match field.role? {
            FieldRole::Topic => KafkaResource::Topic,
            FieldRole::Group => KafkaResource::Group,
            FieldRole::Transaction => KafkaResource::TransactionalId,
            FieldRole::Resource => match self.key {
                ApiKey::FIND_COORDINATOR => self.coordinator_key_type,
                // Name patterns, which are forwarded only if names are not mapped.
                ApiKey::DESCRIBE_ACLS | ApiKey::CREATE_ACLS | ApiKey::DELETE_ACLS => return None,
                _ => match kind {
                    Some(2) => KafkaResource::Topic,
                    Some(32) => KafkaResource::Group,
                    // Brokers by ID, and cluster-wide configuration.
                    _ => KafkaResource::Cluster,
                },
            },
            _ => return None,
        })
    }
}

/// Returns whether a structure's protocol type is `consumer`; `None` if it has none.
pub(crate) fn is_consumer_protocol(body: &Struct) -> Option<bool> {
    body.text("ProtocolType").map(|kind| kind == "consumer")
}

/// Whether a structure names anything, by its name or its ID, however deep.
pub(crate) fn has_names(layout: &Layout) -> bool {
    mentions_any(layout, NAMES) || layout.mentions(FieldRole::TopicId)
}

/// Whether any field of a structure has one of some meanings, however deep.
pub(crate) fn mentions_any(layout: &Layout, roles: &[FieldRole]) -> bool {
    layout.fields().iter().any(|field| {
        field.role.is_some_and(|role| roles.contains(&role))
            || matches!(&field.shape, Shape::Struct(inner) | Shape::Structs(inner) if mentions_any(inner, roles))
    })
}
