//! Request types, and how a gateway handles each.

use std::fmt;

/// The type of a request and its response. Any number is valid; [`ApiKey::disposition`] also covers
/// unknown ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ApiKey(pub i16);

/// How a gateway handles a request type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disposition {
    /// Forwarded to the broker, without the parts that the client may not use or see.
    Forward,
    /// The gateway responds itself.
    Respond,
    /// Manages the whole cluster, or reveals what is behind the gateway: rejected unless an
    /// operator allows it.
    Restricted,
    /// Meaningless behind a gateway that authenticates clients itself, or would affect all of its
    /// clients: always rejected.
    Reject,
    /// Used only between brokers and controllers, or unknown.
    Internal,
}

/// Defines the name and handling of each API key.
macro_rules! api_keys {
    ($($name:ident = $key:literal, $text:literal, $disposition:ident;)*) => {
        impl ApiKey {
            $(#[doc = concat!("`", $text, "`")] pub const $name: Self = Self($key);)*

            /// Its name in Kafka's definitions; `None` for an unknown one.
            #[must_use]
            pub const fn name(self) -> Option<&'static str> {
                match self.0 {
                    $($key => Some($text),)*
                    _ => None,
                }
            }

            /// Returns how a gateway handles this request type.
            #[must_use]
            pub const fn disposition(self) -> Disposition {
                match self.0 {
                    $($key => Disposition::$disposition,)*
                    _ => Disposition::Internal,
                }
            }
        }
    };
}

api_keys! {
    PRODUCE = 0, "Produce", Forward;
    FETCH = 1, "Fetch", Forward;
    LIST_OFFSETS = 2, "ListOffsets", Forward;
    METADATA = 3, "Metadata", Forward;
    OFFSET_COMMIT = 8, "OffsetCommit", Forward;
    OFFSET_FETCH = 9, "OffsetFetch", Forward;
    FIND_COORDINATOR = 10, "FindCoordinator", Forward;
    JOIN_GROUP = 11, "JoinGroup", Forward;
    HEARTBEAT = 12, "Heartbeat", Forward;
    LEAVE_GROUP = 13, "LeaveGroup", Forward;
    SYNC_GROUP = 14, "SyncGroup", Forward;
    DESCRIBE_GROUPS = 15, "DescribeGroups", Forward;
    LIST_GROUPS = 16, "ListGroups", Forward;
    SASL_HANDSHAKE = 17, "SaslHandshake", Respond;
    API_VERSIONS = 18, "ApiVersions", Respond;
    CREATE_TOPICS = 19, "CreateTopics", Forward;
    DELETE_TOPICS = 20, "DeleteTopics", Forward;
    DELETE_RECORDS = 21, "DeleteRecords", Forward;
    INIT_PRODUCER_ID = 22, "InitProducerId", Forward;
    OFFSET_FOR_LEADER_EPOCH = 23, "OffsetForLeaderEpoch", Forward;
    ADD_PARTITIONS_TO_TXN = 24, "AddPartitionsToTxn", Forward;
    ADD_OFFSETS_TO_TXN = 25, "AddOffsetsToTxn", Forward;
    END_TXN = 26, "EndTxn", Forward;
    WRITE_TXN_MARKERS = 27, "WriteTxnMarkers", Restricted;
    TXN_OFFSET_COMMIT = 28, "TxnOffsetCommit", Forward;
    DESCRIBE_ACLS = 29, "DescribeAcls", Restricted;
    CREATE_ACLS = 30, "CreateAcls", Restricted;
    DELETE_ACLS = 31, "DeleteAcls", Restricted;
    DESCRIBE_CONFIGS = 32, "DescribeConfigs", Forward;
    ALTER_CONFIGS = 33, "AlterConfigs", Forward;
    ALTER_REPLICA_LOG_DIRS = 34, "AlterReplicaLogDirs", Restricted;
    DESCRIBE_LOG_DIRS = 35, "DescribeLogDirs", Restricted;
    SASL_AUTHENTICATE = 36, "SaslAuthenticate", Respond;
    CREATE_PARTITIONS = 37, "CreatePartitions", Forward;
    CREATE_DELEGATION_TOKEN = 38, "CreateDelegationToken", Reject;
    RENEW_DELEGATION_TOKEN = 39, "RenewDelegationToken", Reject;
    EXPIRE_DELEGATION_TOKEN = 40, "ExpireDelegationToken", Reject;
    DESCRIBE_DELEGATION_TOKEN = 41, "DescribeDelegationToken", Reject;
    DELETE_GROUPS = 42, "DeleteGroups", Forward;
    ELECT_LEADERS = 43, "ElectLeaders", Restricted;
    INCREMENTAL_ALTER_CONFIGS = 44, "IncrementalAlterConfigs", Forward;
    ALTER_PARTITION_REASSIGNMENTS = 45, "AlterPartitionReassignments", Restricted;
    LIST_PARTITION_REASSIGNMENTS = 46, "ListPartitionReassignments", Restricted;
    OFFSET_DELETE = 47, "OffsetDelete", Forward;
    DESCRIBE_CLIENT_QUOTAS = 48, "DescribeClientQuotas", Restricted;
    ALTER_CLIENT_QUOTAS = 49, "AlterClientQuotas", Restricted;
    DESCRIBE_USER_SCRAM_CREDENTIALS = 50, "DescribeUserScramCredentials", Reject;
    ALTER_USER_SCRAM_CREDENTIALS = 51, "AlterUserScramCredentials", Reject;
    DESCRIBE_QUORUM = 55, "DescribeQuorum", Reject;
    UPDATE_FEATURES = 57, "UpdateFeatures", Reject;
    DESCRIBE_CLUSTER = 60, "DescribeCluster", Forward;
    DESCRIBE_PRODUCERS = 61, "DescribeProducers", Forward;
    UNREGISTER_BROKER = 64, "UnregisterBroker", Reject;
    DESCRIBE_TRANSACTIONS = 65, "DescribeTransactions", Forward;
    LIST_TRANSACTIONS = 66, "ListTransactions", Forward;
    CONSUMER_GROUP_HEARTBEAT = 68, "ConsumerGroupHeartbeat", Forward;
    CONSUMER_GROUP_DESCRIBE = 69, "ConsumerGroupDescribe", Forward;
    GET_TELEMETRY_SUBSCRIPTIONS = 71, "GetTelemetrySubscriptions", Forward;
    PUSH_TELEMETRY = 72, "PushTelemetry", Forward;
    LIST_CONFIG_RESOURCES = 74, "ListConfigResources", Forward;
    DESCRIBE_TOPIC_PARTITIONS = 75, "DescribeTopicPartitions", Forward;
    SHARE_GROUP_HEARTBEAT = 76, "ShareGroupHeartbeat", Forward;
    SHARE_GROUP_DESCRIBE = 77, "ShareGroupDescribe", Forward;
    SHARE_FETCH = 78, "ShareFetch", Forward;
    SHARE_ACKNOWLEDGE = 79, "ShareAcknowledge", Forward;
    ADD_RAFT_VOTER = 80, "AddRaftVoter", Reject;
    REMOVE_RAFT_VOTER = 81, "RemoveRaftVoter", Reject;
    STREAMS_GROUP_HEARTBEAT = 88, "StreamsGroupHeartbeat", Forward;
    STREAMS_GROUP_DESCRIBE = 89, "StreamsGroupDescribe", Forward;
    DESCRIBE_SHARE_GROUP_OFFSETS = 90, "DescribeShareGroupOffsets", Forward;
    ALTER_SHARE_GROUP_OFFSETS = 91, "AlterShareGroupOffsets", Forward;
    DELETE_SHARE_GROUP_OFFSETS = 92, "DeleteShareGroupOffsets", Forward;
    STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE = 93, "StreamsGroupTopologyDescriptionUpdate", Forward;
    UNREGISTER_CONTROLLER = 94, "UnregisterController", Reject;
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl fmt::Display for ApiKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => formatter.write_str(name),
            None => write!(formatter, "{}", self.0),
        }
    }
}
