//! Conversations as JSON: fields that are not said have their defaults, or are not looked at.

use serde_json::Value as Json;
use tidegate_kafka_codec::{
    ApiKey, Direction, Layout, Shape, Struct, Text, Value, layout, response_body,
};

use super::stage::{arrived, converse, id, returned, send};
use crate::{Inward, Rewriter};

/// One request and what becomes of it.
pub(super) struct Case {
    pub(super) key: ApiKey,
    pub(super) version: i16,
    pub(super) asks: Json,
    /// What reaches the broker; null if the gateway answers.
    pub(super) reaches: Json,
    /// What the broker says; null if it does all it is told.
    pub(super) says: Json,
    pub(super) hears: Json,
}

impl Case {
    pub(super) fn play(&self, rewriter: &mut Rewriter) {
        let Self { key, version, .. } = *self;
        let place = format!("{key} {version}: {}", self.asks);
        let asks = message(Direction::Request, key, version, &self.asks);
        let heard = match (send(rewriter, key, version, &asks), &self.says) {
            (Inward::Answer(frame), _) => {
                assert_eq!(
                    self.reaches,
                    Json::Null,
                    "{place}: did not reach the broker"
                );
                response_body(&frame.content(), key, version).unwrap()
            }
            (Inward::Forward { frame, asked }, says) => {
                expect(&self.reaches, &Value::Struct(arrived(&frame)), &place);
                if *says == Json::Null {
                    converse(rewriter, key, version, &asks)
                } else {
                    let says = message(Direction::Response, key, asked.version, says);
                    let heard = returned(rewriter, asked, &says);
                    response_body(&heard, key, version).unwrap()
                }
            }
            (other, _) => panic!("{place}: {other:?}"),
        };
        expect(&self.hears, &Value::Struct(heard), &place);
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

/// Compares what was said with what is expected, which leaves out what does not matter.
pub(super) fn expect(expected: &Json, found: &Value, place: &str) {
    match (expected, found) {
        (Json::Object(fields), Value::Struct(found)) => {
            for (name, expected) in fields {
                let found = found.get(name);
                let found = found.unwrap_or_else(|| panic!("{place}: no field {name}"));
                expect(expected, found, &format!("{place}, {name}"));
            }
        }
        (Json::Array(expected), Value::List(found)) => {
            assert_eq!(expected.len(), found.len(), "{place}: {found:?}");
            for (expected, found) in expected.iter().zip(found) {
                expect(expected, found, place);
            }
        }
        (Json::String(name), Value::Uuid(found)) => assert_eq!(id(name), *found, "{place}"),
        (Json::String(text), _) => assert_eq!(found.as_text(), Some(&**text), "{place}"),
        (Json::Number(number), _) => assert_eq!(found.as_int(), number.as_i64(), "{place}"),
        (Json::Bool(value), _) => assert_eq!(*found, Value::Bool(*value), "{place}"),
        (Json::Null, _) => assert_eq!(*found, Value::Null, "{place}"),
        _ => panic!("{place}: expected {expected}, found {found:?}"),
    }
}
