//! What the texts of a message name. Most fields always name the same kind of thing; some have the kind beside them.

use tidegate_kafka_codec::{ApiKey, Field, Layout, Meaning, Shape, Struct};
use tidegate_policy::KafkaResource;

/// Fields that hold names.
pub(crate) const NAMES: &[Meaning] = &[
    Meaning::Topic,
    Meaning::Group,
    Meaning::Transaction,
    Meaning::Resource,
    Meaning::Subscription,
    Meaning::Assignment,
];

/// How to read the names in a request, and in its response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Naming {
    key: ApiKey,
    /// Whose coordinator is asked for.
    coordinated: KafkaResource,
    /// Whether members of the group are consumers. Others, such as workers of Kafka Connect, say things of their own to each
    /// other.
    pub(crate) is_consumer: bool,
}

impl Naming {
    /// For a request. Old requests to synchronise a group do not say what its members are, so the caller may.
    pub(crate) fn new(key: ApiKey, request: &Struct, was_consumer: bool) -> Self {
        Self {
            key,
            coordinated: match request.int("KeyType") {
                None | Some(0) => KafkaResource::Group,
                Some(1) => KafkaResource::TransactionalId,
                Some(_) => KafkaResource::Cluster,
            },
            is_consumer: protocol(request).unwrap_or(was_consumer),
        }
    }

    /// What a field names; `kind` is the type of resource that stands beside it.
    pub(crate) fn resource(&self, field: &Field, kind: Option<i64>) -> Option<KafkaResource> {
        Some(match field.meaning? {
            Meaning::Topic => KafkaResource::Topic,
            Meaning::Group => KafkaResource::Group,
            Meaning::Transaction => KafkaResource::TransactionalId,
            Meaning::Resource => match self.key {
                ApiKey::FIND_COORDINATOR => self.coordinated,
                // Patterns of names, which are let through only where names are the same on both sides.
                ApiKey::DESCRIBE_ACLS | ApiKey::CREATE_ACLS | ApiKey::DELETE_ACLS => return None,
                _ => match kind {
                    Some(2) => KafkaResource::Topic,
                    Some(32) => KafkaResource::Group,
                    // Brokers, by their ids, and what is configured for all.
                    _ => KafkaResource::Cluster,
                },
            },
            _ => return None,
        })
    }
}

/// Whether a structure says that it is about consumers; `None` if it does not say what it is about.
pub(crate) fn protocol(body: &Struct) -> Option<bool> {
    body.text("ProtocolType").map(|kind| kind == "consumer")
}

/// Whether a structure names anything, by its name or its id, however deep.
pub(crate) fn has_names(layout: &Layout) -> bool {
    mentions_any(layout, NAMES) || layout.mentions(Meaning::TopicId)
}

/// Whether any field of a structure has one of some meanings, however deep.
pub(crate) fn mentions_any(layout: &Layout, meanings: &[Meaning]) -> bool {
    layout.fields().iter().any(|field| {
        field.meaning.is_some_and(|meaning| meanings.contains(&meaning))
            || matches!(&field.shape, Shape::Struct(inner) | Shape::Structs(inner) if mentions_any(inner, meanings))
    })
}
