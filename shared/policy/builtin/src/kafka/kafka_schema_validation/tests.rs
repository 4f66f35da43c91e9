//! Values that follow a schema.

use std::{
    future::{pending, ready},
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::executor::block_on;
use serde_json::{Value, json};
use tidegate_expression::TimeAndRandom;
use tidegate_policy::{
    BoxFuture, ContentProvider, KafkaConnection, KafkaRecord, KafkaRecords, KafkaStep,
    KafkaVerdict, Phase, Resource, ResourceError, Resources, Services,
};

use crate::testing::{
    apply, bind, compile_error, connection, example, fakes::FakeTasks, record, services,
};

const NAME: &str = "kafka-schema-validation";

fn verdict(configuration: &Value, value: &str) -> KafkaVerdict {
    apply(NAME, configuration, &mut record("k", value, &[]))
}

#[test]
fn the_example_of_the_readme_asks_orders_for_an_id() {
    let configuration = example(include_str!("README.md"));
    assert_eq!(verdict(&configuration, r#"{"id": 1}"#), KafkaVerdict::Keep);
    for (value, reason) in [
        ("{}", "is a required property"),
        ("secret", "it is not valid JSON"),
    ] {
        match verdict(&configuration, value) {
            KafkaVerdict::Reject(found) => {
                assert!(
                    found.ends_with(reason) && !found.contains("secret"),
                    "{found}"
                );
            }
            other => panic!("{value}: {other:?}"),
        }
    }
    let mut deletion = record("k", "", &[]);
    deletion.value.take();
    assert_eq!(
        apply(NAME, &configuration, &mut deletion),
        KafkaVerdict::Keep
    );
    let mut other = record("k", "no json", &[]);
    other.topic = "payments".into();
    assert_eq!(apply(NAME, &configuration, &mut other), KafkaVerdict::Keep);
}

#[test]
fn consumers_can_skip_invalid_records() {
    let configuration = json!({"schema": "{\"type\": \"integer\"}", "skipInvalid": true});
    assert_eq!(verdict(&configuration, "1"), KafkaVerdict::Keep);
    assert_eq!(verdict(&configuration, "\"1\""), KafkaVerdict::Drop);
}

#[test]
fn avro_is_checked_behind_the_id_of_its_schema() {
    let configuration =
        json!({"format": "AVRO", "schema": "\"string\"", "serializationFormat": "confluent"});
    for (value, is_valid) in [
        ("\0\0\0\0\u{1}\u{4}ab", true),
        ("\0\0\0\0\u{1}\u{4}a", false),
        ("\0\0\0\0\u{1}\u{4}abc", false),
        ("\u{4}ab", false),
    ] {
        let found = verdict(&configuration, value) == KafkaVerdict::Keep;
        assert_eq!(found, is_valid, "{value:?}");
    }
}

/// A registry that counts its requests, is unavailable for ID 10, and hangs for ID 12.
#[derive(Debug, Default)]
struct Registry(AtomicU32);

impl ContentProvider for Registry {
    fn fetch<'a>(
        &'a self,
        reference: &'a str,
        _services: &'a Services,
    ) -> BoxFuture<'a, Result<Bytes, ResourceError>> {
        self.0.fetch_add(1, Ordering::Relaxed);
        let schema = |schema: Value| Ok(Bytes::from(schema.to_string()));
        if reference == "schemas/ids/12" {
            return Box::pin(pending());
        }
        Box::pin(ready(match reference {
            "schemas/ids/7" => {
                schema(json!({"schemaType": "JSON", "schema": r#"{"required": ["id"]}"#}))
            }
            "schemas/ids/8" => schema(json!({"schema": "\"string\""})),
            "schemas/ids/7/subjects" => schema(json!(["orders-value", "orders-key"])),
            "schemas/ids/9" => schema(json!({"schema": "\"shop.Money\"", "references": [
                {"name": "shop.Money", "subject": "shop money", "version": 3},
            ]})),
            "subjects/shop%20money/versions/3" => {
                schema(json!({"schema": r#"{"type": "fixed", "name": "shop.Money", "size": 2}"#}))
            }
            "schemas/ids/10" => Err(ResourceError::Unavailable("down".to_owned())),
            _ => Err(ResourceError::Unexpected("status 404".to_owned())),
        }))
    }
}

/// The step of a connection to an API with a registry.
fn step_with_registry(registry: &Arc<Registry>, configuration: &Value) -> Arc<dyn KafkaRecords> {
    step_on_connection(connection(), registry, configuration)
}

/// Returns the step for an existing connection.
fn step_on_connection(
    mut connection: KafkaConnection,
    registry: &Arc<Registry>,
    configuration: &Value,
) -> Arc<dyn KafkaRecords> {
    let mut resources = Resources::default();
    resources.insert("schemas", Resource::Content(Arc::clone(registry) as _));
    Arc::make_mut(&mut connection.api).resources = Arc::new(resources);
    let bound = bind(NAME, configuration, Phase::MessageRequest, connection).unwrap();
    match &bound[..] {
        [KafkaStep::Records(step)] => Arc::clone(step),
        _ => panic!("not records alone: {bound:?}"),
    }
}

/// A record whose value names its schema.
fn framed(id: u8, data: &str) -> KafkaRecord {
    let mut record = record("k", "", &[]);
    record
        .value
        .set([&[0, 0, 0, 0, id][..], data.as_bytes()].concat().into());
    record
}

#[test]
fn fetches_each_schema_once() {
    let registry = Arc::new(Registry::default());
    let step = step_with_registry(&registry, &json!({"resourceName": "schemas"}));
    let verdict = |id: u8, data: &str| step.apply(&mut framed(id, data));
    for (id, data) in [(7, "{}"), (8, ""), (9, ""), (11, "")] {
        assert_eq!(verdict(id, data), KafkaVerdict::Undecided, "{id}");
    }
    block_on(step.prepare(&services()));
    assert_eq!(verdict(7, r#"{"id": 1}"#), KafkaVerdict::Keep);
    assert_eq!(verdict(8, "\u{4}ab"), KafkaVerdict::Keep);
    assert_eq!(verdict(9, "ab"), KafkaVerdict::Keep);
    for (id, data, reason) in [
        (7, "{}", "is a required property"),
        (8, "\u{4}a", ""),
        (9, "abc", ""),
    ] {
        match verdict(id, data) {
            KafkaVerdict::Reject(found) => assert!(found.ends_with(reason), "{id}: {found}"),
            other => panic!("{id}: {other:?}"),
        }
    }
    // An unavailable registry is backed off.
    for _ in 0..2 {
        assert_eq!(verdict(10, ""), KafkaVerdict::Undecided);
        block_on(step.prepare(&services()));
    }
    assert_eq!(registry.0.load(Ordering::Relaxed), 6);
}

#[test]
fn registry_fetch_times_out() {
    let registry = Arc::new(Registry::default());
    let step = step_with_registry(&registry, &json!({"resourceName": "schemas"}));
    for id in [8, 12] {
        assert_eq!(
            step.apply(&mut framed(id, "\u{4}ab")),
            KafkaVerdict::Undecided
        );
    }
    let tasks = Rc::new(FakeTasks::default());
    let mut services = services();
    services.tasks = Rc::<FakeTasks>::clone(&tasks);
    block_on(step.prepare(&services));
    assert_eq!(tasks.sleeps(), [Duration::from_secs(20)]);
    // Schemas fetched before the timeout are kept.
    assert_eq!(step.apply(&mut framed(8, "\u{4}ab")), KafkaVerdict::Keep);
    assert_eq!(step.apply(&mut framed(12, "")), KafkaVerdict::Undecided);
}

/// A clock that only the test moves.
#[derive(Debug)]
struct Clock(AtomicU64);

impl TimeAndRandom for Clock {
    fn now_ms(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}

#[test]
fn a_schema_may_be_missing_for_a_moment_after_it_was_registered() {
    let clock = Arc::new(Clock(AtomicU64::new(1_700_000_000_000)));
    let known = connection();
    let connection = KafkaConnection::new(known.api, known.node, Arc::clone(&clock) as _);
    let configuration = json!({"resourceName": "schemas"});
    let step = step_on_connection(connection, &Arc::default(), &configuration);
    let services = Services::isolated(Arc::clone(&clock) as _);
    let verdict = || step.apply(&mut framed(11, ""));
    for _ in 0..3 {
        assert_eq!(verdict(), KafkaVerdict::Undecided);
        block_on(step.prepare(&services));
        clock.0.fetch_add(400, Ordering::Relaxed);
    }
    match verdict() {
        KafkaVerdict::Reject(reason) => {
            assert!(reason.ends_with("there is no schema 11"), "{reason}");
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn records_may_have_to_follow_a_schema_of_their_topic() {
    let configuration =
        json!({"resourceName": "schemas", "subjectNameStrategy": "TopicNameStrategy"});
    let step = step_with_registry(&Arc::default(), &configuration);
    let verdict = |topic: &str| {
        let mut record = framed(7, r#"{"id": 1}"#);
        record.topic = topic.into();
        step.apply(&mut record)
    };
    assert_eq!(verdict("orders"), KafkaVerdict::Undecided);
    block_on(step.prepare(&services()));
    assert_eq!(verdict("orders"), KafkaVerdict::Keep);
    match verdict("payments") {
        KafkaVerdict::Reject(reason) => assert!(reason.ends_with("to payments"), "{reason}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn invalid_config_is_rejected_with_its_path() {
    for (configuration, path) in [
        (json!({}), "schema"),
        (json!({"schema": "{}", "resourceName": "schemas"}), "schema"),
        (
            json!({"resourceName": "schemas", "serializationFormat": "simple"}),
            "serializationFormat",
        ),
        (
            json!({"schema": "{}", "subjectNameStrategy": "TopicNameStrategy"}),
            "subjectNameStrategy",
        ),
        (
            json!({"resourceName": "schemas", "subjectNameStrategy": "RecordNameStrategy"}),
            "subjectNameStrategy",
        ),
        (json!({"schema": "{"}), "schema"),
        (json!({"schema": "{}", "format": "AVRO"}), "schema"),
        (json!({"schema": "{}", "format": "PROTOBUF"}), "schema"),
        (json!({"schema": "{}", "format": "XML"}), "format"),
        (json!({"schema": "{}", "topics": [""]}), "topics[0]"),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}
