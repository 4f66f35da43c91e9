//! Name mapping and permissions.

use std::borrow::Cow;
use std::fmt;

/// A type of Kafka resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaResource {
    /// A topic.
    Topic,
    /// A group of consumers, of whatever kind.
    Group,
    /// A transactional ID.
    TransactionalId,
    /// The cluster itself, which has no name.
    Cluster,
    /// A delegation token.
    DelegationToken,
}

/// An operation on a resource, as Kafka's authorizer defines it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaOperation {
    /// Consuming; joining a group.
    Read,
    /// Producing.
    Write,
    /// Creating.
    Create,
    /// Deleting it, or records of it.
    Delete,
    /// Changing it.
    Alter,
    /// Describing it.
    Describe,
    /// Inter-broker operations.
    ClusterAction,
    /// Reading its configuration.
    DescribeConfigs,
    /// Changing its configuration.
    AlterConfigs,
    /// Producing with a producer ID.
    IdempotentWrite,
}

/// Name mapping and permissions of one connection. Steps run in order, so a step after a renaming
/// step sees the broker's names.
pub trait KafkaNames: fmt::Debug + Send + Sync {
    /// Whether the client may do this. The cluster's name is empty.
    fn allows(&self, _resource: KafkaResource, _name: &str, _operation: KafkaOperation) -> bool {
        true
    }

    /// Whether the client may do this on at least one resource. A client that may write to any
    /// topic may obtain a producer ID.
    fn allows_some(&self, _resource: KafkaResource, _operation: KafkaOperation) -> bool {
        true
    }

    /// Whether this step grants the client the operation on the whole cluster. A step that does not
    /// handle permissions neither denies nor grants any.
    fn grants(&self, _operation: KafkaOperation) -> bool {
        false
    }

    /// Maps the client's `name` to the name used by the next step and finally the broker. Returns
    /// `None` if the client cannot reach anything by that name.
    fn to_broker<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(Cow::Borrowed(name))
    }

    /// Maps a broker's name back to the client's. Returns `None` if it is hidden from the client.
    fn to_client<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(Cow::Borrowed(name))
    }

    /// Whether it changes names. Without renaming, topic IDs need no further check.
    fn renames(&self) -> bool {
        false
    }

    /// Describes how it renames topics. Steps with equal texts must rename alike, on every edge and in every release.
    fn topic_rules(&self) -> String {
        String::new()
    }
}
