//! Requests of a tenant that may do anything except to names containing "secret", and may create
//! only names containing "new".

use serde_json::{Value as Json, json};
use tidegate_kafka_codec::{ApiKey, Direction};

use super::{
    harness::{respond_with, send, tenant},
    script::{Case, message},
};
use crate::{RequestAction, Rewriter};

fn check(key: ApiKey, version: i16, sent: Json, forwarded: Json, client_response: Json) {
    check_with_response(key, version, sent, forwarded, Json::Null, client_response);
}

fn check_with_response(
    key: ApiKey,
    version: i16,
    sent: Json,
    forwarded: Json,
    broker_response: Json,
    client_response: Json,
) {
    let case = Case {
        key,
        version,
        sent,
        forwarded,
        broker_response,
        client_response,
    };
    case.run(&mut tenant());
}

#[test]
fn denied_topics_get_individual_errors() {
    check(
        ApiKey::PRODUCE,
        8,
        json!({"Acks": 1, "TopicData": [
            {"Name": "ours-secret", "PartitionData": [{"Index": 3}]},
            {"Name": "ours-a", "PartitionData": [{"Index": 0}]},
        ]}),
        json!({"TopicData": [{"Name": "real-a"}]}),
        json!({"Responses": [
            {"Name": "ours-a", "PartitionResponses": [{"Index": 0, "ErrorCode": 0}]},
            {"Name": "ours-secret", "PartitionResponses": [{"Index": 3, "ErrorCode": 29}]},
        ]}),
    );
    check(
        ApiKey::PRODUCE,
        13,
        json!({"Acks": -1, "TopicData": [{"TopicId": "secret", "PartitionData": [{"Index": 3}]}]}),
        Json::Null,
        json!({"Responses": [
            {"TopicId": "secret", "PartitionResponses": [{"Index": 3, "ErrorCode": 29}]},
        ]}),
    );
    check(
        ApiKey::OFFSET_COMMIT,
        8,
        json!({"GroupId": "ours-g", "Topics": [
            {"Name": "ours-secret", "Partitions": [{"PartitionIndex": 1}]},
            {"Name": "ours-a", "Partitions": [{"PartitionIndex": 2}]},
        ]}),
        json!({"GroupId": "real-g", "Topics": [{"Name": "real-a"}]}),
        json!({"Topics": [
            {"Name": "ours-a", "Partitions": [{"PartitionIndex": 2, "ErrorCode": 0}]},
            {"Name": "ours-secret", "Partitions": [{"PartitionIndex": 1, "ErrorCode": 29}]},
        ]}),
    );
}

#[test]
fn a_group_that_is_denied_fails_the_request() {
    check(
        ApiKey::OFFSET_COMMIT,
        8,
        json!({"GroupId": "ours-secret", "Topics": [
            {"Name": "ours-a", "Partitions": [{"PartitionIndex": 2}]},
        ]}),
        Json::Null,
        json!({"Topics": [
            {"Name": "ours-a", "Partitions": [{"PartitionIndex": 2, "ErrorCode": 30}]},
        ]}),
    );
    check(
        ApiKey::JOIN_GROUP,
        5,
        json!({"GroupId": "ours-secret", "MemberId": "m"}),
        Json::Null,
        json!({"ErrorCode": 30, "MemberId": "m"}),
    );
}

#[test]
fn denied_groups_are_described_as_such() {
    let denied = json!({
        "GroupId": "ours-secret",
        "ErrorCode": 30,
        "ErrorMessage": "Group authorization failed.",
    });
    for (key, version, field) in [
        (ApiKey::DESCRIBE_GROUPS, 6, "Groups"),
        (ApiKey::CONSUMER_GROUP_DESCRIBE, 1, "GroupIds"),
    ] {
        let forwarded = json!({field: ["real-g"]});
        let client_response = json!({"Groups": [{"GroupId": "ours-g", "ErrorCode": 0}, denied]});
        check(
            key,
            version,
            json!({field: ["ours-secret", "ours-g"]}),
            forwarded,
            client_response,
        );
    }
}

#[test]
fn each_group_has_topics_of_its_own() {
    let partition = |code: i64| json!([{"PartitionIndex": 0, "ErrorCode": code}]);
    check(
        ApiKey::OFFSET_FETCH,
        8,
        json!({"Groups": [
            {"GroupId": "ours-g", "Topics": [
                {"Name": "ours-secret", "PartitionIndexes": [0]},
                {"Name": "ours-a", "PartitionIndexes": [0]},
            ]},
            {"GroupId": "ours-secret", "Topics": [{"Name": "ours-a", "PartitionIndexes": [0]}]},
        ]}),
        json!({"Groups": [{"GroupId": "real-g", "Topics": [{"Name": "real-a"}]}]}),
        json!({"Groups": [
            {"GroupId": "ours-g", "ErrorCode": 0, "Topics": [
                {"Name": "ours-a", "Partitions": partition(0)},
                {"Name": "ours-secret", "Partitions": partition(29)},
            ]},
            {"GroupId": "ours-secret", "ErrorCode": 30},
        ]}),
    );
    // All topics of the group.
    check_with_response(
        ApiKey::OFFSET_FETCH,
        8,
        json!({"Groups": [{"GroupId": "ours-g", "Topics": null}]}),
        json!({"Groups": [{"GroupId": "real-g", "Topics": null}]}),
        json!({"Groups": [{"GroupId": "real-g", "Topics": [
            {"Name": "real-secret"}, {"Name": "else-a"}, {"Name": "real-a"},
        ]}]}),
        json!({"Groups": [{"GroupId": "ours-g", "Topics": [{"Name": "ours-a"}]}]}),
    );
}

#[test]
fn metadata_hides_denied_topics() {
    let brokers = json!([{"NodeId": 1, "Host": "back", "Port": 9092}]);
    check_with_response(
        ApiKey::METADATA,
        9,
        json!({"Topics": null}),
        json!({"Topics": null}),
        json!({"Brokers": brokers, "Topics": [
            {"Name": "real-a"}, {"Name": "real-secret"}, {"Name": "else-a"},
            {"Name": "__consumer_offsets", "IsInternal": true},
        ]}),
        json!({"Brokers": [{"NodeId": 1, "Host": "gate"}], "Topics": [{"Name": "ours-a"}]}),
    );
    // A client that requests it by name gets an error, and still the broker list.
    check_with_response(
        ApiKey::METADATA,
        12,
        json!({"Topics": [{"Name": "ours-secret"}, {"Name": null, "TopicId": "secret"}]}),
        json!({"Topics": []}),
        json!({"Brokers": brokers}),
        json!({"Brokers": [{"Host": "gate"}], "Topics": [
            {"ErrorCode": 29, "Name": "ours-secret", "Partitions": []},
            {"ErrorCode": 29, "Name": null, "TopicId": "secret"},
        ]}),
    );
}

#[test]
fn auto_creation_requires_permission() {
    for (names, may_create) in [
        (json!([{"Name": "ours-new"}]), true),
        (json!([{"Name": "ours-new"}, {"Name": "ours-b"}]), false),
    ] {
        check(
            ApiKey::METADATA,
            8,
            json!({"Topics": names, "AllowAutoTopicCreation": true}),
            json!({"AllowAutoTopicCreation": may_create}),
            json!({}),
        );
    }
    let mut rewriter = tenant();
    let mut ask = |may_create: bool, broker_response: Json, client_response: Json| {
        let case = Case {
            key: ApiKey::METADATA,
            version: 8,
            sent: json!({"Topics": [{"Name": "ours-new"}, {"Name": "ours-b"}]}),
            forwarded: json!({"AllowAutoTopicCreation": may_create}),
            broker_response: json!({"Topics": broker_response}),
            client_response: json!({"Topics": client_response}),
        };
        case.run(&mut rewriter);
    };
    let missing = |name: &str| json!({"Name": name, "ErrorCode": 3});
    ask(
        false,
        json!([missing("real-new"), missing("real-b")]),
        json!([{"ErrorCode": 3}, {"Name": "ours-b", "ErrorCode": 29}]),
    );
    // The topic that the client may not create exists now, so only permitted ones are created.
    let there = json!([missing("real-new"), {"Name": "real-b"}]);
    ask(false, there, json!([{"ErrorCode": 3}, {"ErrorCode": 0}]));
    ask(true, json!([]), json!([]));
    // By now it may be gone again.
    ask(false, json!([]), json!([]));
}

#[test]
fn a_topic_that_was_there_is_not_created_again_when_it_is_deleted() {
    let mut rewriter = tenant();
    for _ in 0..2 {
        let case = Case {
            key: ApiKey::METADATA,
            version: 8,
            sent: json!({"Topics": [{"Name": "ours-b"}]}),
            forwarded: json!({"AllowAutoTopicCreation": false}),
            broker_response: json!({"Topics": [{"Name": "real-b"}]}),
            client_response: json!({"Topics": [{"Name": "ours-b", "ErrorCode": 0}]}),
        };
        case.run(&mut rewriter);
    }
}

#[test]
fn create_topics_hides_configs_without_permission() {
    let created = json!({"Name": "real-newest", "NumPartitions": 3, "Configs": [{"Name": "a"}]});
    check_with_response(
        ApiKey::CREATE_TOPICS,
        5,
        json!({"Topics": [{"Name": "ours-a"}, {"Name": "ours-newest"}]}),
        json!({"Topics": [{"Name": "real-newest"}]}),
        json!({"Topics": [created]}),
        json!({"Topics": [
            {"Name": "ours-newest", "ErrorCode": 0, "TopicConfigErrorCode": 29, "NumPartitions": -1, "Configs": null},
            {"Name": "ours-a", "ErrorCode": 29},
        ]}),
    );
}

#[test]
fn denied_fetch_gets_no_session() {
    let topics = json!([
        {"Topic": "ours-secret", "Partitions": [{"Partition": 0}]},
        {"Topic": "ours-a", "Partitions": [{"Partition": 0}]},
    ]);
    check(
        ApiKey::FETCH,
        11,
        json!({"SessionId": 0, "SessionEpoch": 0, "Topics": topics}),
        json!({"SessionId": 0, "SessionEpoch": -1, "Topics": [{"Topic": "real-a"}]}),
        json!({"ErrorCode": 0, "SessionId": 0, "Responses": [
            {"Topic": "ours-a", "Partitions": [{"ErrorCode": 0}]},
            {"Topic": "ours-secret", "Partitions": [{"ErrorCode": 29}]},
        ]}),
    );
    let mut rewriter = tenant();
    begin_session(&mut rewriter, 5);
    let mut go_on = |sent: Json, forwarded: Json, client_response: Json| {
        let case = Case {
            key: ApiKey::FETCH,
            version: 11,
            sent,
            forwarded,
            broker_response: Json::Null,
            client_response,
        };
        case.run(&mut rewriter);
    };
    go_on(
        json!({"SessionId": 5, "SessionEpoch": 2, "Topics": topics}),
        Json::Null,
        json!({"ErrorCode": 71}),
    );
    // Nothing new, and what is gone: the session continues.
    go_on(
        json!({"SessionId": 5, "SessionEpoch": 2, "Topics": [],
               "ForgottenTopicsData": [{"Topic": "ours-a", "Partitions": [0]}]}),
        json!({"SessionEpoch": 2, "Topics": [], "ForgottenTopicsData": [{"Topic": "real-a"}]}),
        json!({"ErrorCode": 0}),
    );
}

/// Fetches a topic, for which the broker starts a session.
fn begin_session(rewriter: &mut Rewriter, id: i64) {
    let case = Case {
        key: ApiKey::FETCH,
        version: 11,
        sent: json!({"SessionId": 0, "SessionEpoch": 0, "Topics": [{"Topic": "ours-a"}]}),
        forwarded: json!({"SessionId": 0, "SessionEpoch": 0}),
        broker_response: json!({"SessionId": id}),
        client_response: json!({"SessionId": id}),
    };
    case.run(rewriter);
}

/// The partitions that such a request omits were authorised for another client.
#[test]
fn rejects_fetch_session_of_other_connection() {
    let mut rewriter = tenant();
    begin_session(&mut rewriter, 5);
    let mut ask = |id: i64, epoch: i64, forwarded: Json, code: i64| {
        let case = Case {
            key: ApiKey::FETCH,
            version: 11,
            sent: json!({"SessionId": id, "SessionEpoch": epoch, "Topics": []}),
            forwarded,
            broker_response: Json::Null,
            client_response: json!({"ErrorCode": code}),
        };
        case.run(&mut rewriter);
    };
    ask(5, 1, json!({"SessionId": 5, "SessionEpoch": 1}), 0);
    ask(6, 1, Json::Null, 70);
    // Starting or disabling a session closes the old one, but never another connection's.
    ask(6, 0, json!({"SessionId": 0, "SessionEpoch": 0}), 0);
    ask(6, -1, json!({"SessionId": 0, "SessionEpoch": -1}), 0);
    ask(5, -1, json!({"SessionId": 5, "SessionEpoch": -1}), 0);
}

#[test]
fn rejects_share_session_of_other_connection() {
    let sent = |member: &str, epoch: i64| json!({"GroupId": "ours-g", "MemberId": member, "ShareSessionEpoch": epoch});
    let mut rewriter = tenant();
    let mut ask = |key: ApiKey, member: &str, epoch: i64, broker_response: i64| {
        let sent = message(Direction::Request, key, 1, &sent(member, epoch));
        match send(&mut rewriter, key, 1, &sent) {
            RequestAction::Forward {
                pending: pending_request,
                ..
            } => {
                let broker_response = message(
                    Direction::Response,
                    key,
                    1,
                    &json!({"ErrorCode": broker_response}),
                );
                respond_with(&mut rewriter, pending_request, &broker_response);
                true
            }
            _ => false,
        }
    };
    assert!(!ask(ApiKey::SHARE_FETCH, "me", 1, 0));
    // The broker does not start one.
    assert!(ask(ApiKey::SHARE_FETCH, "me", 0, 133));
    assert!(!ask(ApiKey::SHARE_FETCH, "me", 1, 0));
    assert!(ask(ApiKey::SHARE_FETCH, "me", 0, 0));
    for key in [ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE] {
        assert!(ask(key, "me", 1, 0));
        assert!(!ask(key, "you", 1, 0));
        assert!(!ask(key, "you", -1, 0));
    }
}

#[test]
fn maps_coordinator_keys() {
    let found = |key: &str| json!({"Key": key, "NodeId": 1, "Host": "back", "Port": 9092});
    check_with_response(
        ApiKey::FIND_COORDINATOR,
        4,
        json!({"KeyType": 1, "CoordinatorKeys": ["ours-t", "ours-secret"]}),
        json!({"CoordinatorKeys": ["real-t"]}),
        json!({"Coordinators": [found("real-t")]}),
        json!({"Coordinators": [
            {"Key": "ours-t", "NodeId": 1, "Host": "gate", "ErrorCode": 0},
            {"Key": "ours-secret", "NodeId": -1, "Host": "", "Port": -1, "ErrorCode": 53},
        ]}),
    );
    check(
        ApiKey::FIND_COORDINATOR,
        2,
        json!({"Key": "ours-secret", "KeyType": 0}),
        Json::Null,
        json!({"ErrorCode": 30, "NodeId": -1}),
    );
}

#[test]
fn a_transaction_gets_all_its_partitions_or_none() {
    let partitions = |code: i64| json!([{"PartitionIndex": 0, "PartitionErrorCode": code}]);
    check(
        ApiKey::ADD_PARTITIONS_TO_TXN,
        3,
        json!({"V3AndBelowTransactionalId": "ours-t", "V3AndBelowTopics": [
            {"Name": "ours-a", "Partitions": [0]}, {"Name": "ours-secret", "Partitions": [0]},
        ]}),
        Json::Null,
        json!({"ResultsByTopicV3AndBelow": [
            {"Name": "ours-a", "ResultsByPartition": partitions(55)},
            {"Name": "ours-secret", "ResultsByPartition": partitions(29)},
        ]}),
    );
}

#[test]
fn consumer_heartbeat_needs_describe_on_all_topics() {
    let sent = |topics: Json| json!({"GroupId": "ours-g", "SubscribedTopicNames": topics});
    check(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        0,
        sent(json!(["ours-a", "ours-secret"])),
        Json::Null,
        json!({"ErrorCode": 29}),
    );
    check(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        0,
        sent(json!(["ours-a"])),
        json!({"GroupId": "real-g", "SubscribedTopicNames": ["real-a"]}),
        json!({"ErrorCode": 0}),
    );
    // It still has partitions of a topic that was deleted.
    check(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        0,
        json!({"GroupId": "ours-g", "TopicPartitions": [{"TopicId": "gone", "Partitions": [0]}]}),
        json!({"GroupId": "real-g", "TopicPartitions": [{"TopicId": "gone"}]}),
        json!({"ErrorCode": 0}),
    );
}

#[test]
fn rejects_subscription_patterns() {
    check(
        ApiKey::CONSUMER_GROUP_HEARTBEAT,
        1,
        json!({"GroupId": "ours-g", "SubscribedTopicRegex": "ours-.*"}),
        Json::Null,
        json!({"ErrorCode": 128}),
    );
}

#[test]
fn config_names_map_by_resource_type() {
    let configs = ["advertised.listeners", "zookeeper.connect"]
        .map(|name| json!({"Name": name, "Value": "back:9092"}));
    let hidden = json!({"Value": null, "IsSensitive": true});
    check_with_response(
        ApiKey::DESCRIBE_CONFIGS,
        4,
        json!({"Resources": [
            {"ResourceType": 2, "ResourceName": "ours-a"},
            {"ResourceType": 2, "ResourceName": "ours-secret"},
            {"ResourceType": 32, "ResourceName": "ours-secret"},
            {"ResourceType": 4, "ResourceName": "1"},
        ]}),
        json!({"Resources": [{"ResourceName": "real-a"}, {"ResourceName": "1"}]}),
        json!({"Results": [
            {"ResourceType": 2, "ResourceName": "real-a"},
            {"ResourceType": 4, "ResourceName": "1", "Configs": configs},
        ]}),
        json!({"Results": [
            {"ResourceName": "ours-a", "ErrorCode": 0},
            {"ResourceName": "1", "Configs": [hidden, hidden]},
            {"ResourceType": 2, "ResourceName": "ours-secret", "ErrorCode": 29},
            {"ResourceType": 32, "ResourceName": "ours-secret", "ErrorCode": 30},
        ]}),
    );
}

#[test]
fn authorized_operations_reflect_client_permissions() {
    // Read, write, create, describe.
    let all = (1 << 3) | (1 << 4) | (1 << 5) | (1 << 8);
    check_with_response(
        ApiKey::METADATA,
        8,
        json!({"Topics": null, "IncludeTopicAuthorizedOperations": true}),
        json!({}),
        json!({"Topics": [{"Name": "real-a", "TopicAuthorizedOperations": all}],
               "ClusterAuthorizedOperations": i32::MIN}),
        json!({"Topics": [{"TopicAuthorizedOperations": all & !(1 << 5)}],
               "ClusterAuthorizedOperations": i32::MIN}),
    );
}

#[test]
fn error_messages_use_client_names() {
    check_with_response(
        ApiKey::CREATE_TOPICS,
        5,
        json!({"Topics": [{"Name": "ours-new"}]}),
        json!({}),
        json!({"Topics": [
            {"Name": "real-new", "ErrorCode": 36, "ErrorMessage": "Topic 'real-new' already exists."},
        ]}),
        json!({"Topics": [
            {"Name": "ours-new", "ErrorCode": 36, "ErrorMessage": "Topic 'ours-new' already exists."},
        ]}),
    );
}
