//! Behaviour other than name mapping: local responses, timeouts and fatal errors.

use std::{
    borrow::Cow,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use serde_json::{Value as Json, json};
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Text, Value, correlation, request, response, response_body,
};
use tidegate_policy::{KafkaBatch, KafkaNames, KafkaProducing, KafkaResource};

use super::{
    harness::{
        FakeCluster, Permissions, Tenant, forwarded_body, head, id, respond_with, rewrite_response,
        rewriter, rewriter_for, round_trip, send, tenant,
    },
    script::{Case, expect, message},
};
use crate::{
    ClientPolicy, Cluster, FatalRequestError, RequestAction, Rewriter, with_throttle_time,
};

#[test]
fn without_names_frames_go_on_as_they_came() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version) in [
        (ApiKey::PRODUCE, 12),
        (ApiKey::FETCH, 17),
        (ApiKey::HEARTBEAT, 4),
    ] {
        let sent_request = message(Direction::Request, key, version, &json!({}));
        let sent = request(&head(key, version), &sent_request);
        let RequestAction::Forward { frame, mut pending } =
            send(&mut rewriter, key, version, &sent_request)
        else {
            panic!("{key} does not reach the broker");
        };
        assert_eq!(frame.content(), sent.content());
        let broker_response = message(Direction::Response, key, version, &json!({}));
        let broker_frame = response(key, version, 7, &broker_response).content();
        let client_response = rewrite_response(&mut rewriter, &mut pending, broker_frame.clone());
        assert_eq!(
            client_response.as_ptr(),
            broker_frame.as_ptr(),
            "{key} was copied"
        );
    }
}

#[test]
fn a_new_leader_is_reached_through_the_gateway() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version) in [(ApiKey::PRODUCE, 13), (ApiKey::FETCH, 16)] {
        let sent_request = message(Direction::Request, key, version, &json!({}));
        let RequestAction::Forward { pending, .. } =
            send(&mut rewriter, key, version, &sent_request)
        else {
            panic!("{key} does not reach the broker");
        };
        let broker_response =
            json!({"NodeEndpoints": [{"NodeId": 2, "Host": "back", "Port": 9092}]});
        let broker_response = message(Direction::Response, key, version, &broker_response);
        let client_response = response_body(
            &respond_with(&mut rewriter, pending, &broker_response),
            key,
            version,
        )
        .unwrap();
        let hosts: Vec<_> = client_response
            .structs("NodeEndpoints")
            .map(|one| one.text("Host"))
            .collect();
        assert_eq!(hosts, [Some("gate")]);
    }
}

#[test]
fn denied_acks_0_produce_closes_connection() {
    let sent_request = json!({"Acks": 0, "TopicData": [{"Name": "ours-secret"}]});
    let sent_request = message(Direction::Request, ApiKey::PRODUCE, 9, &sent_request);
    let decided = send(&mut tenant(), ApiKey::PRODUCE, 9, &sent_request);
    assert!(
        matches!(
            decided,
            RequestAction::Close(FatalRequestError::RejectedWithoutAcks)
        ),
        "{decided:?}"
    );

    let sent_request = json!({"Acks": 0, "TopicData": [{"Name": "ours-a"}]});
    let sent_request = message(Direction::Request, ApiKey::PRODUCE, 9, &sent_request);
    let decided = send(&mut tenant(), ApiKey::PRODUCE, 9, &sent_request);
    assert!(
        matches!(decided, RequestAction::Forward { pending: asked, .. } if !asked.expects_response)
    );
}

#[test]
fn unknown_topic_ids_are_looked_up_once() {
    let mut rewriter = tenant();
    let sent_request = json!({"Topics": [
        {"TopicId": "a", "Partitions": [{"Partition": 0}]},
        {"TopicId": "lost", "Partitions": [{"Partition": 0}]},
    ]});
    let sent_request = message(Direction::Request, ApiKey::FETCH, 13, &sent_request);
    for _ in 0..2 {
        let decided = send(&mut rewriter, ApiKey::FETCH, 13, &sent_request);
        assert!(matches!(decided, RequestAction::Unresolved(ids) if ids == [id("lost")]));
        let RequestAction::Forward { pending, .. } =
            send(&mut rewriter, ApiKey::FETCH, 13, &sent_request)
        else {
            panic!("the rest does not reach the broker");
        };
        let broker_response = message(Direction::Response, ApiKey::FETCH, 13, &json!({}));
        let client_response = respond_with(&mut rewriter, pending, &broker_response);
        let client_response = response_body(&client_response, ApiKey::FETCH, 13).unwrap();
        let rejected = client_response.structs("Responses").next().unwrap();
        let partition = rejected.structs("Partitions").next().unwrap();
        assert_eq!(partition.int("ErrorCode"), Some(100));
    }
}

#[test]
fn the_id_of_a_topic_without_a_client_name_is_unknown() {
    let sent = json!({"Topics": [{"TopicId": "else-a", "Partitions": [{"Partition": 0}]}]});
    let sent = message(Direction::Request, ApiKey::FETCH, 13, &sent);
    let response = round_trip(&mut tenant(), ApiKey::FETCH, 13, &sent);
    let topic = response.structs("Responses").next().unwrap();
    let partition = topic.structs("Partitions").next().unwrap();
    assert_eq!(partition.int("ErrorCode"), Some(100));
}

/// A client may have many requests in flight.
#[test]
fn rejections_are_stored_compactly() {
    let denied = (0..1000).map(|number| json!({"Name": format!("ours-secret-{number}")}));
    let topics: Vec<Json> = denied.chain([json!({"Name": "ours-a"})]).collect();
    let sent_request = json!({"Topics": topics});
    let sent_request = message(Direction::Request, ApiKey::METADATA, 8, &sent_request);
    let RequestAction::Forward { pending, .. } =
        send(&mut tenant(), ApiKey::METADATA, 8, &sent_request)
    else {
        panic!("the rest does not reach the broker");
    };
    let bytes = sent_request.to_bytes().len();
    assert!((bytes..2 * bytes).contains(&pending.retained_bytes()));
}

/// The broker would read the excess bytes as another name, which could be another tenant's.
#[test]
fn names_that_a_prefix_makes_too_long_are_denied() {
    /// Adds a long prefix to all names.
    #[derive(Debug)]
    struct Prefix;

    impl KafkaNames for Prefix {
        fn to_broker<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
            Some(format!("{}{name}", "p".repeat(100)).into())
        }
    }

    let longest = "x".repeat(32_767);
    for (key, version, sent_request) in [
        (
            ApiKey::DELETE_TOPICS,
            1,
            json!({"TopicNames": [longest, "b"]}),
        ),
        (
            ApiKey::CREATE_TOPICS,
            4,
            json!({"Topics": [{"Name": longest}, {"Name": "b"}]}),
        ),
        (
            ApiKey::PRODUCE,
            8,
            json!({"Acks": 1, "TopicData": [{"Name": longest}, {"Name": "b"}]}),
        ),
        (
            ApiKey::DELETE_GROUPS,
            1,
            json!({"GroupsNames": [longest, "b"]}),
        ),
    ] {
        let sent_request = message(Direction::Request, key, version, &sent_request);
        let decided = send(
            &mut rewriter(vec![Arc::new(Prefix)]),
            key,
            version,
            &sent_request,
        );
        let RequestAction::Forward { frame, .. } = decided else {
            panic!("the rest of {key} does not reach the broker");
        };
        let arrived = forwarded_body(&frame);
        let names = arrived
            .iter()
            .find_map(|(_, value)| value.as_list())
            .unwrap();
        let name = |value: &Value| match value {
            Value::Struct(element) => element.text("Name").unwrap().len(),
            name => name.as_text().unwrap().len(),
        };
        assert_eq!(names.iter().map(name).collect::<Vec<_>>(), [101], "{key}");
    }
}

#[test]
fn old_metadata_versions_do_not_auto_create() {
    for (version, all) in [(0, json!([])), (1, Json::Null), (3, Json::Null)] {
        let mut rewriter = tenant();
        let mut ask = |topics: &Json, expected: &Json| {
            let sent_request = message(
                Direction::Request,
                ApiKey::METADATA,
                version,
                &json!({"Topics": topics}),
            );
            let decided = send(&mut rewriter, ApiKey::METADATA, version, &sent_request);
            let RequestAction::Forward { frame, pending } = decided else {
                panic!("version {version} does not reach the broker");
            };
            let arrived = forwarded_body(&frame);
            let broker_response = json!({
                "Brokers": [{"NodeId": 1, "Host": "back", "Port": 9092}],
                "Topics": [{"Name": "real-a", "Partitions": [{"PartitionIndex": 0, "LeaderId": 1}]}, {"Name": "else-a"}],
            });
            let broker_response = message(
                Direction::Response,
                ApiKey::METADATA,
                pending.version,
                &broker_response,
            );
            let client_response = respond_with(&mut rewriter, pending, &broker_response);
            let client_response =
                response_body(&client_response, ApiKey::METADATA, version).unwrap();
            let hosts: Vec<_> = client_response
                .structs("Brokers")
                .map(|one| one.text("Host"))
                .collect();
            assert_eq!(hosts, [Some("gate")]);
            let topics: Vec<_> = client_response
                .structs("Topics")
                .map(|one| one.text("Name"))
                .collect();
            assert_eq!(topics, [Some("ours-a")]);
            expect(
                expected,
                &Value::Struct(arrived),
                &format!("version {version}"),
            );
        };
        ask(&all, &json!({"Topics": null}));
        let named = json!({"Topics": [{"Name": "real-a"}], "AllowAutoTopicCreation": false});
        ask(&json!([{"Name": "ours-a"}]), &named);
    }
}

#[test]
fn missing_topic_is_not_denied_without_auto_creation() {
    for (creates_no_topics, code) in [(true, 3), (false, 29)] {
        let cluster = FakeCluster {
            creates_no_topics,
            ..FakeCluster::default()
        };
        let case = Case {
            key: ApiKey::METADATA,
            version: 8,
            sent: json!({"Topics": [{"Name": "ours-b"}]}),
            forwarded: json!({"AllowAutoTopicCreation": false}),
            broker_response: json!({"Topics": [{"Name": "real-b", "ErrorCode": 3}]}),
            client_response: json!({"Topics": [{"Name": "ours-b", "ErrorCode": code}]}),
        };
        case.run(&mut rewriter_for(
            cluster,
            vec![Arc::new(Permissions), Arc::new(Tenant)],
        ));
    }
}

#[test]
fn cluster_management_needs_explicit_permission() {
    /// Denies nothing.
    #[derive(Debug)]
    struct Easy;

    impl KafkaNames for Easy {}

    let sent_request = message(Direction::Request, ApiKey::DESCRIBE_LOG_DIRS, 4, &json!({}));
    for (names, may) in [
        (Vec::new(), false),
        (vec![Arc::new(Easy) as Arc<dyn KafkaNames>], false),
        (vec![Arc::new(Easy), Arc::new(Tenant)], true),
    ] {
        let mut rewriter = rewriter(names);
        assert!(rewriter.versions(ApiKey::DESCRIBE_LOG_DIRS).is_some());
        match send(&mut rewriter, ApiKey::DESCRIBE_LOG_DIRS, 4, &sent_request) {
            RequestAction::Forward { .. } => assert!(may),
            RequestAction::Respond(local_response) => {
                let local_response =
                    response_body(&local_response.content(), ApiKey::DESCRIBE_LOG_DIRS, 4);
                assert_eq!(
                    (local_response.unwrap().int("ErrorCode"), may),
                    (Some(31), false)
                );
            }
            other => panic!("{other:?}"),
        }
    }
}

/// The cluster evicts topic IDs when its cache is full, possibly between two lookups for one
/// request.
#[test]
fn rejects_records_of_evicted_topic_id() {
    /// Resolves each topic ID only once.
    #[derive(Debug, Default)]
    struct Forgetful(AtomicBool);

    impl Cluster for Forgetful {
        fn address(&self, _node: i32) -> Option<(Text, u16)> {
            None
        }

        fn topic(&self, _id: [u8; 16]) -> Option<Text> {
            let is_known = !self.0.swap(true, Ordering::Relaxed);
            is_known.then(|| Text::from_static_str("a"))
        }

        fn learn_topic(&self, _id: [u8; 16], _name: &Text) {}

        fn learn_broker(&self, _node: i32, _host: &str, _port: u16) {}
    }

    /// Accepts everything.
    #[derive(Debug)]
    struct Easy;

    impl KafkaProducing for Easy {
        fn check(&self, _batch: &KafkaBatch<'_>) -> Result<(), String> {
            Ok(())
        }
    }

    let client = ClientPolicy {
        producing: vec![Arc::new(Easy)],
        ..ClientPolicy::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(Forgetful::default()));
    let sent_request =
        json!({"Acks": 1, "TopicData": [{"TopicId": "a", "PartitionData": [{"Index": 3}]}]});
    let sent_request = message(Direction::Request, ApiKey::PRODUCE, 13, &sent_request);
    let client_response = round_trip(&mut rewriter, ApiKey::PRODUCE, 13, &sent_request);
    let expected = json!({"Responses": [
        {"TopicId": "a", "PartitionResponses": [{"Index": 3, "ErrorCode": 100}]},
    ]});
    expect(
        &expected,
        &Value::Struct(client_response),
        "a forgotten topic",
    );
}

#[test]
fn altering_brokers_needs_cluster_permission() {
    let sent_request = json!({"Resources": [
        {"ResourceType": 4, "ResourceName": "1"}, {"ResourceType": 2, "ResourceName": "a"},
    ]});
    let key = ApiKey::INCREMENTAL_ALTER_CONFIGS;
    let sent_request = message(Direction::Request, key, 1, &sent_request);
    let client_response = round_trip(&mut rewriter(Vec::new()), key, 1, &sent_request);
    let codes: Vec<_> = client_response
        .structs("Responses")
        .map(|one| (one.text("ResourceName"), one.int("ErrorCode")))
        .collect();
    assert_eq!(codes, [(Some("a"), Some(0)), (Some("1"), Some(31))]);
}

#[test]
fn rejects_replica_requests() {
    for (version, sent_request) in [
        (11, json!({"ReplicaId": 2})),
        (15, json!({"ReplicaState": {"ReplicaId": 2}})),
    ] {
        let sent_request = message(Direction::Request, ApiKey::FETCH, version, &sent_request);
        let decided = send(
            &mut rewriter(Vec::new()),
            ApiKey::FETCH,
            version,
            &sent_request,
        );
        assert!(matches!(decided, RequestAction::Respond(_)), "{decided:?}");
    }
    let head = RequestHead {
        client_id: Some(Text::from_static_str("__admin_client")),
        ..head(ApiKey::PRODUCE, 9)
    };
    let sent_request = message(Direction::Request, ApiKey::PRODUCE, 9, &json!({"Acks": 1}));
    let frame = request(&head, &sent_request).content();
    let head = RequestHead::read(&frame).unwrap();
    let RequestAction::Forward { frame, .. } = rewriter(Vec::new()).request(&head, frame) else {
        panic!("the request does not reach the broker");
    };
    let arrived = RequestHead::read(&frame.content()).unwrap();
    assert_eq!(arrived.client_id.as_deref(), Some("admin-client"));
}

#[test]
fn reads_broker_timeout_from_request() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version, sent_request, seconds) in [
        (ApiKey::FETCH, 12, json!({"MaxWaitMs": 2000}), 2),
        (ApiKey::PRODUCE, 9, json!({"Acks": 1, "TimeoutMs": 3000}), 3),
        (ApiKey::JOIN_GROUP, 0, json!({"SessionTimeoutMs": 4000}), 4),
        (
            ApiKey::JOIN_GROUP,
            5,
            json!({"RebalanceTimeoutMs": 60000}),
            60,
        ),
        (ApiKey::SYNC_GROUP, 5, json!({}), 60),
        (ApiKey::HEARTBEAT, 4, json!({}), 0),
    ] {
        let sent_request = message(Direction::Request, key, version, &sent_request);
        let RequestAction::Forward { pending, .. } =
            send(&mut rewriter, key, version, &sent_request)
        else {
            panic!("{key} does not reach the broker");
        };
        assert_eq!(
            pending.broker_timeout,
            Duration::from_secs(seconds),
            "{key} {version}"
        );
    }
}

#[test]
fn a_client_with_a_limit_fetches_no_more_than_that_at_once() {
    let client = ClientPolicy {
        fetch_bytes_max: Some(1000),
        ..ClientPolicy::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(FakeCluster::default()));
    for (key, version) in [
        (ApiKey::FETCH, 4),
        (ApiKey::FETCH, 17),
        (ApiKey::SHARE_FETCH, 1),
    ] {
        for (sent_request, reaches) in [(500, 500), (50_000_000, 1000)] {
            let sent_request = json!({"MaxBytes": sent_request, "MaxWaitMs": 7});
            let sent_request = message(Direction::Request, key, version, &sent_request);
            let RequestAction::Forward { frame, .. } =
                send(&mut rewriter, key, version, &sent_request)
            else {
                panic!("{key} does not reach the broker");
            };
            let arrived = forwarded_body(&frame);
            assert_eq!(arrived.int("MaxBytes"), Some(reaches), "{key} {version}");
            assert_eq!(arrived.int("MaxWaitMs"), Some(7), "{key} {version}");
        }
    }
}

#[test]
fn uses_longer_throttle_time() {
    for (ours, theirs, expected) in [(0, 5, 5), (9, 5, 9), (3, 5, 5)] {
        let sent_request = message(Direction::Request, ApiKey::HEARTBEAT, 4, &json!({}));
        let mut rewriter = rewriter(Vec::new());
        let decided = send(&mut rewriter, ApiKey::HEARTBEAT, 4, &sent_request);
        let RequestAction::Forward { mut pending, .. } = decided else {
            panic!("it does not reach the broker");
        };
        pending.throttle_ms = ours;
        let broker_response = json!({"ThrottleTimeMs": theirs});
        let broker_response = message(Direction::Response, ApiKey::HEARTBEAT, 4, &broker_response);
        let client_response = respond_with(&mut rewriter, pending, &broker_response);
        assert_eq!(correlation(&client_response), Ok(7));
        let client_response = response_body(&client_response, ApiKey::HEARTBEAT, 4).unwrap();
        assert_eq!(client_response.int("ThrottleTimeMs"), Some(expected));
    }
}

#[test]
fn rejects_unsupported_and_closes_on_unknown_requests() {
    for (key, version) in [
        (ApiKey::DESCRIBE_ACLS, 3),
        (ApiKey::ADD_PARTITIONS_TO_TXN, 4),
        (ApiKey::INIT_PRODUCER_ID, 6),
    ] {
        let sent_request = message(Direction::Request, key, version, &json!({}));
        let decided = send(&mut rewriter(Vec::new()), key, version, &sent_request);
        assert!(matches!(decided, RequestAction::Respond(_)), "{decided:?}");
    }
    for (key, version) in [(ApiKey(10_000), 0), (ApiKey::FETCH, 99)] {
        let mut frame = request(
            &head(ApiKey::HEARTBEAT, 0),
            &message(Direction::Request, ApiKey::HEARTBEAT, 0, &json!({})),
        )
        .content()
        .to_vec();
        frame[..2].copy_from_slice(&key.0.to_be_bytes());
        frame[2..4].copy_from_slice(&i16::to_be_bytes(version));
        let frame = frame.into();
        let head = RequestHead::read(&frame).unwrap();
        let decided = rewriter(Vec::new()).request(&head, frame);
        let expected = FatalRequestError::Unknown { key, version };
        assert!(matches!(decided, RequestAction::Close(reason) if reason == expected));
    }
}

#[test]
fn client_metrics_reach_a_cluster_that_has_the_same_names() {
    let steps: [(Vec<Arc<dyn KafkaNames>>, bool); 3] = [
        (Vec::new(), true),
        (vec![Arc::new(Permissions)], true),
        (vec![Arc::new(Tenant)], false),
    ];
    for (names, is_passed_on) in steps {
        let mut rewriter = rewriter(names);
        for key in [ApiKey::GET_TELEMETRY_SUBSCRIPTIONS, ApiKey::PUSH_TELEMETRY] {
            assert_eq!(rewriter.versions(key).is_some(), is_passed_on, "{key}");
            let sent_request = message(Direction::Request, key, 0, &json!({}));
            let decided = send(&mut rewriter, key, 0, &sent_request);
            let reaches = matches!(decided, RequestAction::Forward { .. });
            assert_eq!(reaches, is_passed_on, "{key}");
        }
    }
}

#[test]
fn error_response_carries_throttle_time() {
    let topics = json!([{"Name": "ours-secret", "Partitions": [{"PartitionIndex": 0}]}]);
    let sent_request = json!({"ReplicaId": -1, "Topics": topics});
    let (key, version) = (ApiKey::LIST_OFFSETS, 6);
    let sent_request = message(Direction::Request, key, version, &sent_request);
    let RequestAction::Respond(local_response) = send(&mut tenant(), key, version, &sent_request)
    else {
        panic!("it reaches the broker");
    };
    for (milliseconds, expected) in [(0, 0), (250, 250)] {
        let client_response =
            with_throttle_time(&head(key, version), local_response.clone(), milliseconds).content();
        let client_response = response_body(&client_response, key, version).unwrap();
        assert_eq!(client_response.int("ThrottleTimeMs"), Some(expected));
        let topic = client_response.structs("Topics").next().unwrap();
        let partition = topic.structs("Partitions").next().unwrap();
        assert_eq!(partition.int("ErrorCode"), Some(29));
    }
}
