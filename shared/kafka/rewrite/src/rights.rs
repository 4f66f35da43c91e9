//! What every kind of request needs, and what becomes of it if something it names is denied: one table.

use tidegate_kafka_codec::{ApiKey, typed::ResponseError};
use tidegate_policy::{
    KafkaOperation::{
        self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, Read,
        Write,
    },
    KafkaResource::{self, Cluster, Group, Topic, TransactionalId},
};

/// The rights of one kind of request.
#[derive(Debug)]
pub(crate) struct Rule {
    pub(crate) key: ApiKey,
    /// What the client must be allowed to do to what it names.
    pub(crate) needs: &'static [(KafkaResource, KafkaOperation)],
    pub(crate) denied: Denied,
    /// Whether responses may tell of things that the request did not name: only what the client may see of them stays.
    pub(crate) tells: bool,
}

/// What becomes of a request that names something denied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Denied {
    /// It goes on without that, which is refused in the response, beside what the broker says of the rest.
    Apart,
    /// It goes on without that, as if the client had not named it.
    Omitted,
    /// All of it is refused.
    Together,
}

impl Rule {
    /// What a client must be allowed to do to something it names.
    pub(crate) fn needs(&self, resource: KafkaResource) -> KafkaOperation {
        let mut needs = self.needs.iter();
        let need = needs.find(|(of, _)| *of == resource);
        need.map_or(Describe, |need| need.1)
    }

    /// What a client must be allowed to do to be told of something.
    pub(crate) fn sees(&self, resource: KafkaResource) -> Option<KafkaOperation> {
        self.tells.then(|| self.needs(resource))
    }
}

/// The rule for a kind of request; `None` for what no client may send where names and rights matter.
pub(crate) fn rule(key: ApiKey) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.key == key)
}

/// The code by which brokers deny a resource.
pub(crate) fn denial(resource: KafkaResource) -> ResponseError {
    match resource {
        Topic => ResponseError::TopicAuthorizationFailed,
        Group => ResponseError::GroupAuthorizationFailed,
        TransactionalId => ResponseError::TransactionalIdAuthorizationFailed,
        Cluster => ResponseError::ClusterAuthorizationFailed,
        KafkaResource::DelegationToken => ResponseError::DelegationTokenAuthorizationFailed,
    }
}

const fn apart(key: ApiKey, needs: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        key,
        needs,
        denied: Denied::Apart,
        tells: false,
    }
}

const fn together(key: ApiKey, needs: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        denied: Denied::Together,
        ..apart(key, needs)
    }
}

/// For requests whose responses tell of more than they name.
const fn tells(key: ApiKey, needs: &'static [(KafkaResource, KafkaOperation)]) -> Rule {
    Rule {
        tells: true,
        ..apart(key, needs)
    }
}

/// The most frequent first. Operations are those that Kafka's own authorizer asks for.
pub(crate) const RULES: &[Rule] = &[
    apart(ApiKey::PRODUCE, &[(Topic, Write), (TransactionalId, Write)]),
    apart(ApiKey::FETCH, &[(Topic, Read)]),
    apart(ApiKey::HEARTBEAT, &[(Group, Read)]),
    apart(ApiKey::OFFSET_COMMIT, &[(Group, Read), (Topic, Read)]),
    tells(ApiKey::METADATA, &[(Topic, Describe)]),
    apart(ApiKey::LIST_OFFSETS, &[(Topic, Describe)]),
    tells(
        ApiKey::OFFSET_FETCH,
        &[(Group, Describe), (Topic, Describe)],
    ),
    // The key of a share partition names a group and a topic of the broker: only brokers ask for one.
    apart(
        ApiKey::FIND_COORDINATOR,
        &[
            (Group, Describe),
            (TransactionalId, Describe),
            (Cluster, ClusterAction),
        ],
    ),
    apart(ApiKey::JOIN_GROUP, &[(Group, Read)]),
    apart(ApiKey::SYNC_GROUP, &[(Group, Read)]),
    apart(ApiKey::LEAVE_GROUP, &[(Group, Read)]),
    tells(ApiKey::DESCRIBE_GROUPS, &[(Group, Describe)]),
    tells(ApiKey::LIST_GROUPS, &[(Group, Describe)]),
    tells(ApiKey::CREATE_TOPICS, &[(Topic, Create)]),
    apart(ApiKey::DELETE_TOPICS, &[(Topic, Delete)]),
    apart(ApiKey::DELETE_RECORDS, &[(Topic, Delete)]),
    apart(ApiKey::INIT_PRODUCER_ID, &[(TransactionalId, Write)]),
    apart(ApiKey::OFFSET_FOR_LEADER_EPOCH, &[(Topic, Describe)]),
    together(
        ApiKey::ADD_PARTITIONS_TO_TXN,
        &[(TransactionalId, Write), (Topic, Write)],
    ),
    apart(
        ApiKey::ADD_OFFSETS_TO_TXN,
        &[(TransactionalId, Write), (Group, Read)],
    ),
    apart(ApiKey::END_TXN, &[(TransactionalId, Write)]),
    apart(
        ApiKey::TXN_OFFSET_COMMIT,
        &[(TransactionalId, Write), (Group, Read), (Topic, Read)],
    ),
    apart(
        ApiKey::DESCRIBE_CONFIGS,
        &[
            (Topic, DescribeConfigs),
            (Group, DescribeConfigs),
            (Cluster, DescribeConfigs),
        ],
    ),
    apart(
        ApiKey::ALTER_CONFIGS,
        &[
            (Topic, AlterConfigs),
            (Group, AlterConfigs),
            (Cluster, AlterConfigs),
        ],
    ),
    apart(
        ApiKey::INCREMENTAL_ALTER_CONFIGS,
        &[
            (Topic, AlterConfigs),
            (Group, AlterConfigs),
            (Cluster, AlterConfigs),
        ],
    ),
    apart(ApiKey::CREATE_PARTITIONS, &[(Topic, Alter)]),
    apart(ApiKey::DELETE_GROUPS, &[(Group, Delete)]),
    apart(ApiKey::OFFSET_DELETE, &[(Group, Delete), (Topic, Read)]),
    tells(ApiKey::DESCRIBE_CLUSTER, &[]),
    apart(ApiKey::DESCRIBE_PRODUCERS, &[(Topic, Read)]),
    tells(
        ApiKey::DESCRIBE_TRANSACTIONS,
        &[(TransactionalId, Describe)],
    ),
    tells(ApiKey::LIST_TRANSACTIONS, &[(TransactionalId, Describe)]),
    together(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        &[(Group, Read), (Topic, Describe)],
    ),
    tells(ApiKey::CONSUMER_GROUP_DESCRIBE, &[(Group, Describe)]),
    tells(
        ApiKey::LIST_CONFIG_RESOURCES,
        &[
            (Topic, DescribeConfigs),
            (Group, DescribeConfigs),
            (Cluster, DescribeConfigs),
        ],
    ),
    tells(ApiKey::DESCRIBE_TOPIC_PARTITIONS, &[(Topic, Describe)]),
    together(
        ApiKey::SHARE_GROUP_HEARTBEAT,
        &[(Group, Read), (Topic, Describe)],
    ),
    tells(ApiKey::SHARE_GROUP_DESCRIBE, &[(Group, Describe)]),
    apart(ApiKey::SHARE_FETCH, &[(Group, Read), (Topic, Read)]),
    apart(ApiKey::SHARE_ACKNOWLEDGE, &[(Group, Read), (Topic, Read)]),
    tells(
        ApiKey::DESCRIBE_SHARE_GROUP_OFFSETS,
        &[(Group, Describe), (Topic, Describe)],
    ),
    apart(
        ApiKey::ALTER_SHARE_GROUP_OFFSETS,
        &[(Group, Read), (Topic, Read)],
    ),
    apart(
        ApiKey::DELETE_SHARE_GROUP_OFFSETS,
        &[(Group, Delete), (Topic, Read)],
    ),
    apart(ApiKey::GET_TELEMETRY_SUBSCRIPTIONS, &[]),
    apart(ApiKey::PUSH_TELEMETRY, &[]),
    // From here on for clients that may manage the cluster as a whole.
    together(
        ApiKey::WRITE_TXN_MARKERS,
        &[(Cluster, Alter), (Topic, Write)],
    ),
    together(
        ApiKey::ALTER_REPLICA_LOG_DIRS,
        &[(Cluster, Alter), (Topic, Alter)],
    ),
    Rule {
        denied: Denied::Omitted,
        ..tells(
            ApiKey::DESCRIBE_LOG_DIRS,
            &[(Cluster, Describe), (Topic, Describe)],
        )
    },
    tells(
        ApiKey::ELECT_LEADERS,
        &[(Cluster, Alter), (Topic, Describe)],
    ),
    apart(
        ApiKey::ALTER_PARTITION_REASSIGNMENTS,
        &[(Cluster, Alter), (Topic, Alter)],
    ),
    Rule {
        denied: Denied::Omitted,
        ..tells(
            ApiKey::LIST_PARTITION_REASSIGNMENTS,
            &[(Cluster, Describe), (Topic, Describe)],
        )
    },
    apart(
        ApiKey::DESCRIBE_CLIENT_QUOTAS,
        &[(Cluster, DescribeConfigs)],
    ),
    apart(ApiKey::ALTER_CLIENT_QUOTAS, &[(Cluster, AlterConfigs)]),
    apart(ApiKey::DESCRIBE_ACLS, &[(Cluster, Describe)]),
    apart(ApiKey::CREATE_ACLS, &[(Cluster, Alter)]),
    apart(ApiKey::DELETE_ACLS, &[(Cluster, Alter)]),
];
