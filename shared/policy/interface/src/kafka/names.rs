//! Names and rights.

use std::borrow::Cow;
use std::fmt;

/// What a cluster has and clients name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaResource {
    /// A topic.
    Topic,
    /// A group of consumers, of whatever kind.
    Group,
    /// A transactional id.
    TransactionalId,
    /// The cluster itself, which has no name.
    Cluster,
    /// A delegation token.
    DelegationToken,
}

/// What clients do to a resource, as Kafka's authorizer tells operations apart.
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
    /// Seeing that it exists, and what it is like.
    Describe,
    /// What brokers do among themselves.
    ClusterAction,
    /// Reading its configuration.
    DescribeConfigs,
    /// Changing its configuration.
    AlterConfigs,
    /// Producing with a producer id.
    IdempotentWrite,
}

/// Names and rights of one connection. Steps run in order: one behind a renaming step sees the names of the broker.
pub trait KafkaNames: fmt::Debug + Send + Sync {
    /// Whether the client may do this. The cluster's name is empty.
    fn allows(&self, _resource: KafkaResource, _name: &str, _operation: KafkaOperation) -> bool {
        true
    }

    /// Whether there is a name for which the client may do this. Whoever may write to some topic may have a producer id.
    fn allows_some(&self, _resource: KafkaResource, _operation: KafkaOperation) -> bool {
        true
    }

    /// Whether it gives the client this right on the cluster as a whole. What decides on no rights objects to nothing, and
    /// gives none.
    fn grants(&self, _operation: KafkaOperation) -> bool {
        false
    }

    /// What the next step, and in the end the broker, calls what the client calls `name`; `None` if the client cannot
    /// reach anything by that name.
    fn inward<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(Cow::Borrowed(name))
    }

    /// The way back; `None` for what the client does not know of.
    fn outward<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(Cow::Borrowed(name))
    }

    /// Whether it changes names. Without renaming, ids of topics need no second look.
    fn renames(&self) -> bool {
        false
    }
}
