//! Table of the permissions that each request type needs, and how a denied item is handled.

use tidegate_kafka_codec::{ApiKey, typed::ResponseError};
use tidegate_policy::{
    KafkaOperation::{
        self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, Read,
        Write,
    },
    KafkaResource::{self, Cluster, Group, Topic, TransactionalId},
};

/// Authorisation rule of one request type.
#[derive(Debug)]
pub(crate) struct Rule {
    pub(crate) key: ApiKey,
    /// Required operation for each resource type.
    pub(crate) required: &'static [(KafkaResource, KafkaOperation)],
    pub(crate) on_denial: OnDenial,
    /// Whether responses may list resources that the request did not name; those are filtered by
    /// visibility.
    pub(crate) filters_response: bool,
}

/// How a request with a denied item is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnDenial {
    /// The rest is forwarded, and the item gets its own error in the response.
    RejectItem,
    /// The rest is forwarded, as if the client had not named the item.
    OmitItem,
    /// The whole request is rejected.
    RejectAll,
}

impl Rule {
    /// Returns the operation required on a resource that the request names.
    pub(crate) fn required(&self, resource: KafkaResource) -> KafkaOperation {
        let mut required = self.required.iter();
        let need = required.find(|(of, _)| *of == resource);
        need.map_or(Describe, |need| need.1)
    }

    /// Returns the operation required to see a resource in the response.
    pub(crate) fn required_to_see(&self, resource: KafkaResource) -> Option<KafkaOperation> {
        self.filters_response.then(|| self.required(resource))
    }
}

/// Returns the rule of a request type; `None` if it is not allowed when name steps apply.
pub(crate) fn rule(key: ApiKey) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.key == key)
}

/// Returns the authorisation error that brokers use for a resource type.
pub(crate) fn authorization_error(resource: KafkaResource) -> ResponseError {
    match resource {
        Topic => ResponseError::TopicAuthorizationFailed,
        Group => ResponseError::GroupAuthorizationFailed,
        TransactionalId => ResponseError::TransactionalIdAuthorizationFailed,
        Cluster => ResponseError::ClusterAuthorizationFailed,
        KafkaResource::DelegationToken => ResponseError::DelegationTokenAuthorizationFailed,
    }
}

const fn per_item(key: ApiKey, required: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        key,
        required,
        on_denial: OnDenial::RejectItem,
        filters_response: false,
    }
}

const fn all_or_nothing(key: ApiKey, required: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        on_denial: OnDenial::RejectAll,
        ..per_item(key, required)
    }
}

/// For requests whose responses may list more than they name.
const fn filtered(key: ApiKey, required: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        filters_response: true,
        ..per_item(key, required)
    }
}

/// Most frequent first. The operations are those that Kafka's own authorizer requires.
pub(crate) const RULES: &[Rule] = &[
    per_item(ApiKey::PRODUCE, &[(Topic, Write), (TransactionalId, Write)]),
    per_item(ApiKey::FETCH, &[(Topic, Read)]),
    per_item(ApiKey::HEARTBEAT, &[(Group, Read)]),
    per_item(ApiKey::OFFSET_COMMIT, &[(Group, Read), (Topic, Read)]),
    filtered(ApiKey::METADATA, &[(Topic, Describe)]),
    per_item(ApiKey::LIST_OFFSETS, &[(Topic, Describe)]),
    filtered(
        ApiKey::OFFSET_FETCH,
        &[(Group, Describe), (Topic, Describe)],
    ),
    // The key of a share partition has broker-side group and topic names; only brokers request one.
    per_item(
        ApiKey::FIND_COORDINATOR,
        &[
            (Group, Describe),
            (TransactionalId, Describe),
            (Cluster, ClusterAction),
        ],
    ),
    per_item(ApiKey::JOIN_GROUP, &[(Group, Read)]),
    per_item(ApiKey::SYNC_GROUP, &[(Group, Read)]),
    per_item(ApiKey::LEAVE_GROUP, &[(Group, Read)]),
    filtered(ApiKey::DESCRIBE_GROUPS, &[(Group, Describe)]),
    filtered(ApiKey::LIST_GROUPS, &[(Group, Describe)]),
    filtered(ApiKey::CREATE_TOPICS, &[(Topic, Create)]),
    per_item(ApiKey::DELETE_TOPICS, &[(Topic, Delete)]),
    per_item(ApiKey::DELETE_RECORDS, &[(Topic, Delete)]),
    per_item(ApiKey::INIT_PRODUCER_ID, &[(TransactionalId, Write)]),
    per_item(ApiKey::OFFSET_FOR_LEADER_EPOCH, &[(Topic, Describe)]),
    all_or_nothing(
        ApiKey::ADD_PARTITIONS_TO_TXN,
        &[(TransactionalId, Write), (Topic, Write)],
    ),
    per_item(
        ApiKey::ADD_OFFSETS_TO_TXN,
        &[(TransactionalId, Write), (Group, Read)],
    ),
    per_item(ApiKey::END_TXN, &[(TransactionalId, Write)]),
    per_item(
        ApiKey::TXN_OFFSET_COMMIT,
        &[(TransactionalId, Write), (Group, Read), (Topic, Read)],
    ),
    per_item(
        ApiKey::DESCRIBE_CONFIGS,
        &[
            (Topic, DescribeConfigs),
            (Group, DescribeConfigs),
            (Cluster, DescribeConfigs),
        ],
    ),
    per_item(
        ApiKey::ALTER_CONFIGS,
        &[
            (Topic, AlterConfigs),
            (Group, AlterConfigs),
            (Cluster, AlterConfigs),
        ],
    ),
    per_item(
        ApiKey::INCREMENTAL_ALTER_CONFIGS,
        &[
            (Topic, AlterConfigs),
            (Group, AlterConfigs),
            (Cluster, AlterConfigs),
        ],
    ),
    per_item(ApiKey::CREATE_PARTITIONS, &[(Topic, Alter)]),
    per_item(ApiKey::DELETE_GROUPS, &[(Group, Delete)]),
    per_item(ApiKey::OFFSET_DELETE, &[(Group, Delete), (Topic, Read)]),
    filtered(ApiKey::DESCRIBE_CLUSTER, &[]),
    per_item(ApiKey::DESCRIBE_PRODUCERS, &[(Topic, Read)]),
    filtered(
        ApiKey::DESCRIBE_TRANSACTIONS,
        &[(TransactionalId, Describe)],
    ),
    filtered(ApiKey::LIST_TRANSACTIONS, &[(TransactionalId, Describe)]),
    all_or_nothing(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        &[(Group, Read), (Topic, Describe)],
    ),
    filtered(ApiKey::CONSUMER_GROUP_DESCRIBE, &[(Group, Describe)]),
    filtered(
        ApiKey::LIST_CONFIG_RESOURCES,
        &[
            (Topic, DescribeConfigs),
            (Group, DescribeConfigs),
            (Cluster, DescribeConfigs),
        ],
    ),
    filtered(ApiKey::DESCRIBE_TOPIC_PARTITIONS, &[(Topic, Describe)]),
    all_or_nothing(
        ApiKey::SHARE_GROUP_HEARTBEAT,
        &[(Group, Read), (Topic, Describe)],
    ),
    filtered(ApiKey::SHARE_GROUP_DESCRIBE, &[(Group, Describe)]),
    per_item(ApiKey::SHARE_FETCH, &[(Group, Read), (Topic, Read)]),
    per_item(ApiKey::SHARE_ACKNOWLEDGE, &[(Group, Read), (Topic, Read)]),
    filtered(
        ApiKey::DESCRIBE_SHARE_GROUP_OFFSETS,
        &[(Group, Describe), (Topic, Describe)],
    ),
    per_item(
        ApiKey::ALTER_SHARE_GROUP_OFFSETS,
        &[(Group, Read), (Topic, Read)],
    ),
    per_item(
        ApiKey::DELETE_SHARE_GROUP_OFFSETS,
        &[(Group, Delete), (Topic, Read)],
    ),
    per_item(ApiKey::GET_TELEMETRY_SUBSCRIPTIONS, &[]),
    per_item(ApiKey::PUSH_TELEMETRY, &[]),
    // From here on for clients that may manage the cluster as a whole.
    all_or_nothing(
        ApiKey::WRITE_TXN_MARKERS,
        &[(Cluster, Alter), (Topic, Write)],
    ),
    all_or_nothing(
        ApiKey::ALTER_REPLICA_LOG_DIRS,
        &[(Cluster, Alter), (Topic, Alter)],
    ),
    Rule {
        on_denial: OnDenial::OmitItem,
        ..filtered(
            ApiKey::DESCRIBE_LOG_DIRS,
            &[(Cluster, Describe), (Topic, Describe)],
        )
    },
    filtered(
        ApiKey::ELECT_LEADERS,
        &[(Cluster, Alter), (Topic, Describe)],
    ),
    per_item(
        ApiKey::ALTER_PARTITION_REASSIGNMENTS,
        &[(Cluster, Alter), (Topic, Alter)],
    ),
    Rule {
        on_denial: OnDenial::OmitItem,
        ..filtered(
            ApiKey::LIST_PARTITION_REASSIGNMENTS,
            &[(Cluster, Describe), (Topic, Describe)],
        )
    },
    per_item(
        ApiKey::DESCRIBE_CLIENT_QUOTAS,
        &[(Cluster, DescribeConfigs)],
    ),
    per_item(ApiKey::ALTER_CLIENT_QUOTAS, &[(Cluster, AlterConfigs)]),
    per_item(ApiKey::DESCRIBE_ACLS, &[(Cluster, Describe)]),
    per_item(ApiKey::CREATE_ACLS, &[(Cluster, Alter)]),
    per_item(ApiKey::DELETE_ACLS, &[(Cluster, Alter)]),
];
