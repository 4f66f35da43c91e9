//! What a connection is told apart from names: who answers, how long it may take, what ends it.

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
    script::{Case, expect, message},
    stage::{
        FakeCluster, Rights, Tenant, arrived, before, converse, head, heard, id, returned,
        rewriter, send, tenant,
    },
};
use crate::{Client, Cluster, Inward, Reason, Rewriter, throttled};

#[test]
fn without_names_frames_go_on_as_they_came() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version) in [
        (ApiKey::PRODUCE, 12),
        (ApiKey::FETCH, 17),
        (ApiKey::HEARTBEAT, 4),
    ] {
        let asks = message(Direction::Request, key, version, &json!({}));
        let sent = request(&head(key, version), &asks);
        let Inward::Forward { frame, mut asked } = send(&mut rewriter, key, version, &asks) else {
            panic!("{key} does not reach the broker");
        };
        assert_eq!(frame.content(), sent.content());
        let says = message(Direction::Response, key, version, &json!({}));
        let said = response(key, version, 7, &says).content();
        let heard = heard(&mut rewriter, &mut asked, said.clone());
        assert_eq!(heard.as_ptr(), said.as_ptr(), "{key} was copied");
    }
}

#[test]
fn a_new_leader_is_reached_through_the_gateway() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version) in [(ApiKey::PRODUCE, 13), (ApiKey::FETCH, 16)] {
        let asks = message(Direction::Request, key, version, &json!({}));
        let Inward::Forward { asked, .. } = send(&mut rewriter, key, version, &asks) else {
            panic!("{key} does not reach the broker");
        };
        let says = json!({"NodeEndpoints": [{"NodeId": 2, "Host": "back", "Port": 9092}]});
        let says = message(Direction::Response, key, version, &says);
        let heard = response_body(&returned(&mut rewriter, asked, &says), key, version).unwrap();
        let hosts: Vec<_> = heard
            .structs("NodeEndpoints")
            .map(|one| one.text("Host"))
            .collect();
        assert_eq!(hosts, [Some("gate")]);
    }
}

#[test]
fn a_client_that_wants_no_answer_is_cut_off_when_denied() {
    let asks = json!({"Acks": 0, "TopicData": [{"Name": "ours-secret"}]});
    let asks = message(Direction::Request, ApiKey::PRODUCE, 9, &asks);
    let decided = send(&mut tenant(), ApiKey::PRODUCE, 9, &asks);
    assert!(
        matches!(decided, Inward::Close(Reason::Silent)),
        "{decided:?}"
    );

    let asks = json!({"Acks": 0, "TopicData": [{"Name": "ours-a"}]});
    let asks = message(Direction::Request, ApiKey::PRODUCE, 9, &asks);
    let decided = send(&mut tenant(), ApiKey::PRODUCE, 9, &asks);
    assert!(matches!(decided, Inward::Forward { asked, .. } if !asked.is_answered));
}

#[test]
fn unknown_topic_ids_are_looked_up_once() {
    let mut rewriter = tenant();
    let asks = json!({"Topics": [
        {"TopicId": "a", "Partitions": [{"Partition": 0}]},
        {"TopicId": "lost", "Partitions": [{"Partition": 0}]},
    ]});
    let asks = message(Direction::Request, ApiKey::FETCH, 13, &asks);
    for _ in 0..2 {
        let decided = send(&mut rewriter, ApiKey::FETCH, 13, &asks);
        assert!(matches!(decided, Inward::Unresolved(ids) if ids == [id("lost")]));
        let Inward::Forward { asked, .. } = send(&mut rewriter, ApiKey::FETCH, 13, &asks) else {
            panic!("the rest does not reach the broker");
        };
        let says = message(Direction::Response, ApiKey::FETCH, 13, &json!({}));
        let heard = returned(&mut rewriter, asked, &says);
        let heard = response_body(&heard, ApiKey::FETCH, 13).unwrap();
        let refused = heard.structs("Responses").next().unwrap();
        let partition = refused.structs("Partitions").next().unwrap();
        assert_eq!(partition.int("ErrorCode"), Some(100));
    }
}

/// A client may have many requests in flight.
#[test]
fn what_is_refused_is_remembered_in_about_as_many_bytes_as_it_came() {
    let denied = (0..1000).map(|number| json!({"Name": format!("ours-secret-{number}")}));
    let topics: Vec<Json> = denied.chain([json!({"Name": "ours-a"})]).collect();
    let asks = json!({"Topics": topics});
    let asks = message(Direction::Request, ApiKey::METADATA, 8, &asks);
    let Inward::Forward { asked, .. } = send(&mut tenant(), ApiKey::METADATA, 8, &asks) else {
        panic!("the rest does not reach the broker");
    };
    let bytes = asks.to_bytes().len();
    assert!((bytes..2 * bytes).contains(&asked.remembered_bytes()));
}

/// Bytes beyond the length of a name would be another one for the broker, of somebody else.
#[test]
fn names_that_a_prefix_makes_too_long_are_denied() {
    /// Puts a long word before all names.
    #[derive(Debug)]
    struct Prefix;

    impl KafkaNames for Prefix {
        fn inward<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
            Some(format!("{}{name}", "p".repeat(100)).into())
        }
    }

    let longest = "x".repeat(32_767);
    for (key, version, asks) in [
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
        let asks = message(Direction::Request, key, version, &asks);
        let decided = send(&mut rewriter(vec![Arc::new(Prefix)]), key, version, &asks);
        let Inward::Forward { frame, .. } = decided else {
            panic!("the rest of {key} does not reach the broker");
        };
        let arrived = arrived(&frame);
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
fn old_clients_hear_of_brokers_and_topics_and_create_none() {
    for (version, all) in [(0, json!([])), (1, Json::Null), (3, Json::Null)] {
        let mut rewriter = tenant();
        let mut ask = |topics: &Json, expected: &Json| {
            let asks = message(
                Direction::Request,
                ApiKey::METADATA,
                version,
                &json!({"Topics": topics}),
            );
            let decided = send(&mut rewriter, ApiKey::METADATA, version, &asks);
            let Inward::Forward { frame, asked } = decided else {
                panic!("version {version} does not reach the broker");
            };
            let arrived = arrived(&frame);
            let says = json!({
                "Brokers": [{"NodeId": 1, "Host": "back", "Port": 9092}],
                "Topics": [{"Name": "real-a", "Partitions": [{"PartitionIndex": 0, "LeaderId": 1}]}, {"Name": "else-a"}],
            });
            let says = message(Direction::Response, ApiKey::METADATA, asked.version, &says);
            let heard = returned(&mut rewriter, asked, &says);
            let heard = response_body(&heard, ApiKey::METADATA, version).unwrap();
            let hosts: Vec<_> = heard
                .structs("Brokers")
                .map(|one| one.text("Host"))
                .collect();
            assert_eq!(hosts, [Some("gate")]);
            let topics: Vec<_> = heard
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
fn nobody_is_kept_from_waiting_for_a_topic_that_asking_does_not_create() {
    for (creates_no_topics, code) in [(true, 3), (false, 29)] {
        let cluster = FakeCluster {
            creates_no_topics,
            ..FakeCluster::default()
        };
        let case = Case {
            key: ApiKey::METADATA,
            version: 8,
            asks: json!({"Topics": [{"Name": "ours-b"}]}),
            reaches: json!({"AllowAutoTopicCreation": false}),
            says: json!({"Topics": [{"Name": "real-b", "ErrorCode": 3}]}),
            hears: json!({"Topics": [{"Name": "ours-b", "ErrorCode": code}]}),
        };
        case.play(&mut before(
            cluster,
            vec![Arc::new(Rights), Arc::new(Tenant)],
        ));
    }
}

#[test]
fn clients_manage_the_cluster_only_with_an_explicit_right() {
    /// Objects to nothing.
    #[derive(Debug)]
    struct Easy;

    impl KafkaNames for Easy {}

    let asks = message(Direction::Request, ApiKey::DESCRIBE_LOG_DIRS, 4, &json!({}));
    for (names, may) in [
        (Vec::new(), false),
        (vec![Arc::new(Easy) as Arc<dyn KafkaNames>], false),
        (vec![Arc::new(Easy), Arc::new(Tenant)], true),
    ] {
        let mut rewriter = rewriter(names);
        assert!(rewriter.versions(ApiKey::DESCRIBE_LOG_DIRS).is_some());
        match send(&mut rewriter, ApiKey::DESCRIBE_LOG_DIRS, 4, &asks) {
            Inward::Forward { .. } => assert!(may),
            Inward::Answer(answer) => {
                let answer = response_body(&answer.content(), ApiKey::DESCRIBE_LOG_DIRS, 4);
                assert_eq!((answer.unwrap().int("ErrorCode"), may), (Some(31), false));
            }
            other => panic!("{other:?}"),
        }
    }
}

/// The cluster forgets topics when it knows too many, and that may be between two looks at one request.
#[test]
fn records_of_a_topic_that_was_forgotten_are_refused() {
    /// Knows each topic once.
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

        fn learn(&self, _id: [u8; 16], _name: &Text) {}

        fn learn_broker(&self, _node: i32, _host: &str, _port: u16) {}
    }

    /// Demands nothing.
    #[derive(Debug)]
    struct Easy;

    impl KafkaProducing for Easy {
        fn check(&self, _batch: &KafkaBatch<'_>) -> Result<(), String> {
            Ok(())
        }
    }

    let client = Client {
        producing: vec![Arc::new(Easy)],
        ..Client::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(Forgetful::default()));
    let asks = json!({"Acks": 1, "TopicData": [{"TopicId": "a", "PartitionData": [{"Index": 3}]}]});
    let asks = message(Direction::Request, ApiKey::PRODUCE, 13, &asks);
    let heard = converse(&mut rewriter, ApiKey::PRODUCE, 13, &asks);
    let expected = json!({"Responses": [
        {"TopicId": "a", "PartitionResponses": [{"Index": 3, "ErrorCode": 100}]},
    ]});
    expect(&expected, &Value::Struct(heard), "a forgotten topic");
}

#[test]
fn clients_without_that_right_change_topics_and_no_brokers() {
    let asks = json!({"Resources": [
        {"ResourceType": 4, "ResourceName": "1"}, {"ResourceType": 2, "ResourceName": "a"},
    ]});
    let key = ApiKey::INCREMENTAL_ALTER_CONFIGS;
    let asks = message(Direction::Request, key, 1, &asks);
    let heard = converse(&mut rewriter(Vec::new()), key, 1, &asks);
    let codes: Vec<_> = heard
        .structs("Responses")
        .map(|one| (one.text("ResourceName"), one.int("ErrorCode")))
        .collect();
    assert_eq!(codes, [(Some("a"), Some(0)), (Some("1"), Some(31))]);
}

#[test]
fn nobody_is_a_broker() {
    for (version, asks) in [
        (11, json!({"ReplicaId": 2})),
        (15, json!({"ReplicaState": {"ReplicaId": 2}})),
    ] {
        let asks = message(Direction::Request, ApiKey::FETCH, version, &asks);
        let decided = send(&mut rewriter(Vec::new()), ApiKey::FETCH, version, &asks);
        assert!(matches!(decided, Inward::Answer(_)), "{decided:?}");
    }
    let head = RequestHead {
        client_id: Some(Text::from_static_str("__admin_client")),
        ..head(ApiKey::PRODUCE, 9)
    };
    let asks = message(Direction::Request, ApiKey::PRODUCE, 9, &json!({"Acks": 1}));
    let frame = request(&head, &asks).content();
    let head = RequestHead::read(&frame).unwrap();
    let Inward::Forward { frame, .. } = rewriter(Vec::new()).request(&head, frame) else {
        panic!("the request does not reach the broker");
    };
    let arrived = RequestHead::read(&frame.content()).unwrap();
    assert_eq!(arrived.client_id.as_deref(), Some("admin-client"));
}

#[test]
fn brokers_may_take_the_time_they_are_given() {
    let mut rewriter = rewriter(Vec::new());
    for (key, version, asks, seconds) in [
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
        let asks = message(Direction::Request, key, version, &asks);
        let Inward::Forward { asked, .. } = send(&mut rewriter, key, version, &asks) else {
            panic!("{key} does not reach the broker");
        };
        assert_eq!(
            asked.patience,
            Duration::from_secs(seconds),
            "{key} {version}"
        );
    }
}

#[test]
fn a_client_with_a_limit_fetches_no_more_than_that_at_once() {
    let client = Client {
        fetch_bytes_max: Some(1000),
        ..Client::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(FakeCluster::default()));
    for (key, version) in [
        (ApiKey::FETCH, 4),
        (ApiKey::FETCH, 17),
        (ApiKey::SHARE_FETCH, 1),
    ] {
        for (asks, reaches) in [(500, 500), (50_000_000, 1000)] {
            let asks = json!({"MaxBytes": asks, "MaxWaitMs": 7});
            let asks = message(Direction::Request, key, version, &asks);
            let Inward::Forward { frame, .. } = send(&mut rewriter, key, version, &asks) else {
                panic!("{key} does not reach the broker");
            };
            let arrived = arrived(&frame);
            assert_eq!(arrived.int("MaxBytes"), Some(reaches), "{key} {version}");
            assert_eq!(arrived.int("MaxWaitMs"), Some(7), "{key} {version}");
        }
    }
}

#[test]
fn the_longer_of_two_pauses_is_asked_for() {
    for (ours, theirs, expected) in [(0, 5, 5), (9, 5, 9), (3, 5, 5)] {
        let asks = message(Direction::Request, ApiKey::HEARTBEAT, 4, &json!({}));
        let mut rewriter = rewriter(Vec::new());
        let decided = send(&mut rewriter, ApiKey::HEARTBEAT, 4, &asks);
        let Inward::Forward { mut asked, .. } = decided else {
            panic!("it does not reach the broker");
        };
        asked.throttle_ms = ours;
        let says = json!({"ThrottleTimeMs": theirs});
        let says = message(Direction::Response, ApiKey::HEARTBEAT, 4, &says);
        let heard = returned(&mut rewriter, asked, &says);
        assert_eq!(correlation(&heard), Ok(7));
        let heard = response_body(&heard, ApiKey::HEARTBEAT, 4).unwrap();
        assert_eq!(heard.int("ThrottleTimeMs"), Some(expected));
    }
}

#[test]
fn what_nobody_offers_is_refused_and_what_nobody_knows_ends_the_connection() {
    for (key, version) in [
        (ApiKey::DESCRIBE_ACLS, 3),
        (ApiKey::ADD_PARTITIONS_TO_TXN, 4),
        (ApiKey::INIT_PRODUCER_ID, 6),
    ] {
        let asks = message(Direction::Request, key, version, &json!({}));
        let decided = send(&mut rewriter(Vec::new()), key, version, &asks);
        assert!(matches!(decided, Inward::Answer(_)), "{decided:?}");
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
        let expected = Reason::Unknown { key, version };
        assert!(matches!(decided, Inward::Close(reason) if reason == expected));
    }
}

#[test]
fn client_metrics_reach_a_cluster_that_has_the_same_names() {
    let steps: [(Vec<Arc<dyn KafkaNames>>, bool); 3] = [
        (Vec::new(), true),
        (vec![Arc::new(Rights)], true),
        (vec![Arc::new(Tenant)], false),
    ];
    for (names, is_passed_on) in steps {
        let mut rewriter = rewriter(names);
        for key in [ApiKey::GET_TELEMETRY_SUBSCRIPTIONS, ApiKey::PUSH_TELEMETRY] {
            assert_eq!(rewriter.versions(key).is_some(), is_passed_on, "{key}");
            let asks = message(Direction::Request, key, 0, &json!({}));
            let decided = send(&mut rewriter, key, 0, &asks);
            let reaches = matches!(decided, Inward::Forward { .. });
            assert_eq!(reaches, is_passed_on, "{key}");
        }
    }
}

#[test]
fn whoever_is_denied_something_hears_of_limits_all_the_same() {
    let topics = json!([{"Name": "ours-secret", "Partitions": [{"PartitionIndex": 0}]}]);
    let asks = json!({"ReplicaId": -1, "Topics": topics});
    let (key, version) = (ApiKey::LIST_OFFSETS, 6);
    let asks = message(Direction::Request, key, version, &asks);
    let Inward::Answer(answer) = send(&mut tenant(), key, version, &asks) else {
        panic!("it reaches the broker");
    };
    for (milliseconds, expected) in [(0, 0), (250, 250)] {
        let heard = throttled(&head(key, version), answer.clone(), milliseconds).content();
        let heard = response_body(&heard, key, version).unwrap();
        assert_eq!(heard.int("ThrottleTimeMs"), Some(expected));
        let topic = heard.structs("Topics").next().unwrap();
        let partition = topic.structs("Partitions").next().unwrap();
        assert_eq!(partition.int("ErrorCode"), Some(29));
    }
}
