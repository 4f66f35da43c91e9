//! Differential tests against the `kafka-protocol` crate.

use bytes::{Bytes, BytesMut};
use kafka_protocol::{
    messages::{ApiKey as Theirs, RequestKind, ResponseKind},
    protocol::VersionRange,
};
use proptest::{
    prelude::*,
    test_runner::{Config, TestRunner},
};

use crate::{ApiKey, Direction, Shape, Struct, Text, Value, layout, schema};

/// Versions that the crate lists but rejects.
const UNSUPPORTED: &[(ApiKey, i16)] = &[
    (ApiKey::OFFSET_COMMIT, 10),
    (ApiKey::OFFSET_FETCH, 10),
    (ApiKey::INIT_PRODUCER_ID, 6),
];

/// Any value that a field can have.
fn any_value(shape: &'static Shape, is_nullable: bool) -> BoxedStrategy<Value> {
    let number = |low: i64, high: i64| (low..=high).prop_map(Value::Int).boxed();
    let some = match shape {
        Shape::Bool => any::<bool>().prop_map(Value::Bool).boxed(),
        Shape::Int8 => number(i8::MIN.into(), i8::MAX.into()),
        Shape::Int16 => number(i16::MIN.into(), i16::MAX.into()),
        Shape::Uint16 => number(0, u16::MAX.into()),
        Shape::Int32 => number(i32::MIN.into(), i32::MAX.into()),
        Shape::Int64 => any::<i64>().prop_map(Value::Int).boxed(),
        Shape::Float64 => any::<i32>()
            .prop_map(|number| Value::Float(number.into()))
            .boxed(),
        Shape::Uuid => any::<[u8; 16]>().prop_map(Value::Uuid).boxed(),
        Shape::Text => "[a-zä.-]{0,12}"
            .prop_map(|text| Value::Text(Text::from_string(text)))
            .boxed(),
        Shape::Bytes | Shape::Records => proptest::collection::vec(any::<u8>(), 0..40)
            .prop_map(|bytes| Value::Bytes(bytes.into()))
            .boxed(),
        Shape::Packed(1) => {
            // Some are booleans, which have only one valid encoding per value.
            proptest::collection::vec(0..=1_u8, 0..4)
                .prop_map(|bytes| Value::Packed(bytes.into()))
                .boxed()
        }
        Shape::Packed(width) => {
            let width = *width;
            let packed = proptest::collection::vec(any::<u8>(), 0..4 * width);
            packed
                .prop_map(move |mut bytes| {
                    bytes.truncate(bytes.len() / width * width);
                    Value::Packed(bytes.into())
                })
                .boxed()
        }
        Shape::Texts => {
            let texts = proptest::collection::vec(any_value(&Shape::Text, false), 0..3);
            texts.prop_map(Value::List).boxed()
        }
        Shape::Struct(layout) => any_struct(layout).prop_map(Value::Struct).boxed(),
        Shape::Structs(layout) => {
            let elements =
                proptest::collection::vec(any_struct(layout).prop_map(Value::Struct), 0..3);
            elements.prop_map(Value::List).boxed()
        }
    };
    if is_nullable {
        prop_oneof![1 => Just(Value::Null), 3 => some].boxed()
    } else {
        some
    }
}

pub(super) fn any_struct(layout: &'static crate::Layout) -> BoxedStrategy<Struct> {
    let values: Vec<_> = layout
        .fields()
        .iter()
        .map(|field| any_value(&field.shape, field.is_nullable))
        .collect();
    values
        .prop_map(move |values| Struct {
            layout,
            values,
            unknown: None,
        })
        .boxed()
}

fn check(key: ApiKey, version: i16, direction: Direction) -> Result<(), String> {
    let layout = layout(direction, key, version).unwrap();
    let theirs = Theirs::try_from(key.0).ok();
    let theirs = theirs.filter(|theirs| {
        let VersionRange { min, max } = theirs.valid_versions();
        (min..=max).contains(&version) && !UNSUPPORTED.contains(&(key, version))
    });
    let mut runner = TestRunner::new(Config {
        cases: 12,
        failure_persistence: None,
        ..Config::default()
    });
    let run = runner.run(&any_struct(layout), |sent| {
        let bytes = sent.to_bytes();
        let read = layout.read(&bytes, 0);
        prop_assert_eq!(read.as_ref(), Ok(&sent));
        if let Some(theirs) = theirs {
            let mut rest = bytes.clone();
            let mut again = BytesMut::new();
            match direction {
                Direction::Request => RequestKind::decode(theirs, &mut rest, version)
                    .and_then(|body| body.encode(&mut again, version)),
                Direction::Response => ResponseKind::decode(theirs, &mut rest, version)
                    .and_then(|body| body.encode(&mut again, version)),
            }
            .map_err(|error| TestCaseError::fail(error.to_string()))?;
            prop_assert!(rest.is_empty());
            prop_assert_eq!(layout.read(&Bytes::from(again), 0), Ok(sent));
        }
        Ok(())
    });
    run.map_err(|error| format!("{direction:?} {key} version {version}: {error}"))
}

#[test]
fn all_messages_round_trip_and_match_oracle() {
    let mut differences = Vec::new();
    for key in schema::api_keys() {
        let (first, last) = schema::versions(key).unwrap();
        for version in first..=last {
            differences.extend(check(key, version, Direction::Request).err());
            differences.extend(check(key, version, Direction::Response).err());
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}
