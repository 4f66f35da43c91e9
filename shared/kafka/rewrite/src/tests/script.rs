//! Test cases as JSON: omitted fields have their defaults, or are not compared.

use serde_json::Value as Json;
use tidegate_kafka_codec::{
    ApiKey, Direction, Layout, Shape, Struct, Text, Value, layout, response_body,
};

use super::harness::{forwarded_body, id, respond_with, round_trip, send};
use crate::{RequestAction, Rewriter};

/// One request and its expected outcome.
pub(super) struct Case {
    pub(super) key: ApiKey,
    pub(super) version: i16,
    pub(super) sent: Json,
    /// What reaches the broker; null if the gateway responds itself.
    pub(super) forwarded: Json,
    /// The broker's response; null for success on everything.
    pub(super) broker_response: Json,
    pub(super) client_response: Json,
}

impl Case {
    pub(super) fn run(&self, rewriter: &mut Rewriter) {
        let Self { key, version, .. } = *self;
        let context = format!("{key} {version}: {}", self.sent);
        let sent = message(Direction::Request, key, version, &self.sent);
        let received = match (send(rewriter, key, version, &sent), &self.broker_response) {
            (RequestAction::Respond(frame), _) => {
                assert_eq!(
                    self.forwarded,
                    Json::Null,
                    "{context}: did not reach the broker"
                );
                response_body(&frame.content(), key, version).unwrap()
            }
            (RequestAction::Forward { frame, pending }, broker_response) => {
                expect(
                    &self.forwarded,
                    &Value::Struct(forwarded_body(&frame)),
                    &context,
                );
                if *broker_response == Json::Null {
                    round_trip(rewriter, key, version, &sent)
                } else {
                    let broker_response =
                        message(Direction::Response, key, pending.version, broker_response);
                    let received = respond_with(rewriter, pending, &broker_response);
                    response_body(&received, key, version).unwrap()
                }
            }
            (other, _) => panic!("{context}: {other:?}"),
        };
        expect(&self.client_response, &Value::Struct(received), &context);
    }
}

pub(super) fn message(direction: Direction, key: ApiKey, version: i16, json: &Json) -> Struct {
    fill(layout(direction, key, version).unwrap(), json)
}

fn fill(layout: &'static Layout, json: &Json) -> Struct {
    let mut body = Struct::blank(layout);
    for (name, json) in json.as_object().unwrap() {
        let position = layout.position(name);
        let position = position.unwrap_or_else(|| panic!("there is no field {name}"));
        let value = value(&layout.fields()[position].shape, json);
        body.set(name, value);
    }
    body
}

fn value(shape: &'static Shape, json: &Json) -> Value {
    match (shape, json) {
        (_, Json::Null) => Value::Null,
        (_, Json::Bool(value)) => Value::Bool(*value),
        (_, Json::Number(number)) => Value::Int(number.as_i64().unwrap()),
        (Shape::Uuid, Json::String(name)) => Value::Uuid(id(name)),
        (_, Json::String(text)) => Value::Text(Text::from_string(text.clone())),
        (Shape::Packed(4), Json::Array(numbers)) => {
            let numbers = numbers
                .iter()
                .map(|number| i32::try_from(number.as_i64().unwrap()).unwrap());
            Value::Packed(numbers.flat_map(i32::to_be_bytes).collect())
        }
        (Shape::Structs(layout), Json::Array(elements)) => {
            let elements = elements
                .iter()
                .map(|json| Value::Struct(fill(layout, json)));
            Value::List(elements.collect())
        }
        (_, Json::Array(texts)) => {
            Value::List(texts.iter().map(|text| value(&Shape::Text, text)).collect())
        }
        (Shape::Struct(layout), _) => Value::Struct(fill(layout, json)),
        (_, Json::Object(_)) => panic!("{json} is no structure"),
    }
}

/// Compares a value with the expected JSON, ignoring omitted fields.
pub(super) fn expect(expected: &Json, found: &Value, context: &str) {
    match (expected, found) {
        (Json::Object(fields), Value::Struct(found)) => {
            for (name, expected) in fields {
                let found = found.get(name);
                let found = found.unwrap_or_else(|| panic!("{context}: no field {name}"));
                expect(expected, found, &format!("{context}, {name}"));
            }
        }
        (Json::Array(expected), Value::List(found)) => {
            assert_eq!(expected.len(), found.len(), "{context}: {found:?}");
            for (expected, found) in expected.iter().zip(found) {
                expect(expected, found, context);
            }
        }
        (Json::String(name), Value::Uuid(found)) => assert_eq!(id(name), *found, "{context}"),
        (Json::String(text), _) => assert_eq!(found.as_text(), Some(&**text), "{context}"),
        (Json::Number(number), _) => assert_eq!(found.as_int(), number.as_i64(), "{context}"),
        (Json::Bool(value), _) => assert_eq!(*found, Value::Bool(*value), "{context}"),
        (Json::Null, _) => assert_eq!(*found, Value::Null, "{context}"),
        _ => panic!("{context}: expected {expected}, found {found:?}"),
    }
}
