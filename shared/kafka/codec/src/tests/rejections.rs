//! Error responses carry the code wherever a client looks for it, for every requested item.

use proptest::{
    prelude::*,
    test_runner::{Config, TestRunner},
};

use super::oracle::any_struct;
use crate::{
    ApiKey, Direction, FieldRole, Struct, Value, api_key::Disposition, error_response, layout,
    schema,
};

/// `TOPIC_AUTHORIZATION_FAILED`
const CODE: i16 = 29;

fn codes(body: &Struct, found: &mut Vec<i64>) {
    for (field, value) in body.iter() {
        match value {
            Value::Int(code) if field.role == Some(FieldRole::Error) => found.push(*code),
            Value::List(elements) => {
                for element in elements.iter().filter_map(Value::as_struct) {
                    codes(element, found);
                }
            }
            _ => {}
        }
    }
}

#[test]
fn every_request_has_an_error_response() {
    for key in schema::api_keys().filter(|key| key.disposition() != Disposition::Internal) {
        let (first, last) = schema::versions(key).unwrap();
        for version in first..=last {
            let sent = any_struct(layout(Direction::Request, key, version).unwrap());
            let mut runner = TestRunner::new(Config {
                cases: 4,
                failure_persistence: None,
                ..Config::default()
            });
            runner
                .run(&sent, |sent| {
                    let reply = error_response(key, version, &sent, CODE).unwrap();
                    let mut found = Vec::new();
                    codes(&reply, &mut found);
                    prop_assert!(
                        found.iter().all(|code| *code == i64::from(CODE)),
                        "{} {}: {:?}",
                        key,
                        version,
                        reply
                    );
                    prop_assert_eq!(reply.layout().read(&reply.to_bytes(), 0), Ok(reply));
                    Ok(())
                })
                .unwrap();
        }
    }
}

fn topic(name: &str, partitions: &[i64], layout: &'static crate::Layout) -> Value {
    let mut topic = Struct::blank(layout);
    *topic.by_role_mut(FieldRole::Topic).unwrap() = name.to_owned().into();
    let inner = layout
        .fields()
        .iter()
        .find_map(|field| field.shape.layout())
        .unwrap();
    let partitions = partitions.iter().map(|number| {
        let mut partition = Struct::blank(inner);
        *partition.by_role_mut(FieldRole::Partition).unwrap() = Value::Int(*number);
        Value::Struct(partition)
    });
    let place = layout
        .fields()
        .iter()
        .find(|field| field.shape.layout().is_some())
        .unwrap()
        .name;
    topic.set(place, Value::List(partitions.collect()));
    Value::Struct(topic)
}

#[test]
fn each_partition_gets_an_error() {
    for (key, version, sent, expected_response, number) in [
        (ApiKey::PRODUCE, 8, "TopicData", "Responses", "Index"),
        (ApiKey::FETCH, 11, "Topics", "Responses", "PartitionIndex"),
        (
            ApiKey::LIST_OFFSETS,
            5,
            "Topics",
            "Topics",
            "PartitionIndex",
        ),
        (
            ApiKey::OFFSET_COMMIT,
            8,
            "Topics",
            "Topics",
            "PartitionIndex",
        ),
    ] {
        let layout = layout(Direction::Request, key, version).unwrap();
        let mut body = Struct::blank(layout);
        let topics = layout.fields()[layout.position(sent).unwrap()]
            .shape
            .layout()
            .unwrap();
        body.set(
            sent,
            Value::List(vec![topic("a", &[0, 7], topics), topic("b", &[3], topics)]),
        );
        let reply = error_response(key, version, &body, CODE).unwrap();
        let all: Vec<(String, Vec<(i64, i64)>)> = reply
            .structs(expected_response)
            .map(|topic| {
                let name = topic
                    .by_role(FieldRole::Topic)
                    .and_then(Value::as_text)
                    .unwrap()
                    .to_owned();
                let inner = topic.iter().find_map(|(_, value)| value.as_list()).unwrap();
                let partitions = inner.iter().filter_map(Value::as_struct);
                (
                    name,
                    partitions
                        .map(|one| (one.int(number).unwrap(), one.int("ErrorCode").unwrap()))
                        .collect(),
                )
            })
            .collect();
        let code = i64::from(CODE);
        let expected = vec![
            ("a".to_owned(), vec![(0, code), (7, code)]),
            ("b".to_owned(), vec![(3, code)]),
        ];
        assert_eq!(all, expected, "{key}");
    }
}

#[test]
fn names_in_plain_arrays_get_individual_errors() {
    let layout = layout(Direction::Request, ApiKey::FIND_COORDINATOR, 4).unwrap();
    let mut body = Struct::blank(layout);
    body.set(
        "CoordinatorKeys",
        Value::List(vec!["g1".to_owned().into(), "g2".to_owned().into()]),
    );
    let reply = error_response(ApiKey::FIND_COORDINATOR, 4, &body, 30).unwrap();
    let all: Vec<_> = reply
        .structs("Coordinators")
        .map(|one| {
            (
                one.text("Key").unwrap().to_owned(),
                one.int("ErrorCode").unwrap(),
                one.int("NodeId").unwrap(),
            )
        })
        .collect();
    assert_eq!(all, [("g1".to_owned(), 30, -1), ("g2".to_owned(), 30, -1)]);
}
