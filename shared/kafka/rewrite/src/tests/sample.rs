//! Generates messages of any type from their layouts.

use bytes::{BufMut as _, Bytes, BytesMut};
use tidegate_kafka_codec::{
    Field, FieldRole, Layout, Shape, Struct, Text, Value,
    schema::{Embedded, embedded},
};

use super::harness::{PORT, id};

/// Deterministic message generator.
pub(super) struct Sample {
    state: u64,
    /// Names to choose from.
    pub(super) names: &'static [&'static str],
    pub(super) host: &'static str,
}

impl Sample {
    pub(super) fn new(seed: u64, names: &'static [&'static str], host: &'static str) -> Self {
        Self {
            state: seed,
            names,
            host,
        }
    }

    /// Returns a random number below `limit`. Source: SplitMix64.
    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % limit as u64).unwrap()
    }

    fn name(&mut self) -> &'static str {
        self.names[self.below(self.names.len())]
    }

    pub(super) fn message(&mut self, layout: &'static Layout) -> Struct {
        let mut body = Struct::blank(layout);
        for (field, value) in body.iter_mut() {
            *value = self.value(field);
        }
        // Name and ID belong together.
        if body.by_role(FieldRole::TopicId).is_some()
            && let Some(Value::Text(name)) = body.by_role(FieldRole::Topic)
        {
            let id = Value::Uuid(id(name));
            *body.by_role_mut(FieldRole::TopicId).unwrap() = id;
        }
        body
    }

    fn value(&mut self, field: &'static Field) -> Value {
        let text = |text: &str| Value::Text(Text::from_string(text.to_owned()));
        let many = self.below(3);
        match (&field.shape, field.role, field.name) {
            (_, Some(FieldRole::Operations), _) => Value::Int(i32::MIN.into()),
            (_, Some(FieldRole::Port), _) => Value::Int(PORT.into()),
            (Shape::Int32, Some(FieldRole::Node), "ReplicaId") => Value::Int(-1),
            (Shape::Int32, Some(FieldRole::Node), _) => Value::Int(many as i64),
            (Shape::Text, Some(FieldRole::Host), "ClientHost") => text(""),
            (Shape::Text, Some(FieldRole::Host), _) => text(self.host),
            (Shape::Text, Some(FieldRole::Message), _) => {
                text(&format!("Topic '{}' is bad.", self.names[0]))
            }
            (Shape::Text, Some(_), _) => text(self.name()),
            (Shape::Text, _, "ProtocolType") => text("consumer"),
            (Shape::Text, _, "SubscribedTopicRegex") => Value::Null,
            (Shape::Text, ..) => text(["", "x", "y.z"][many]),
            (_, Some(FieldRole::Subscription), _) => self.embedded(Embedded::Subscription),
            (_, Some(FieldRole::Assignment), _) => self.embedded(Embedded::Assignment),
            (_, _, "Acks") => Value::Int(-1),
            // No session has been started.
            (_, _, "SessionId" | "ShareSessionEpoch") => Value::Int(0),
            // Topics and groups, or groups and transactional IDs.
            (_, _, "ResourceType") => Value::Int([2, 32][many % 2]),
            (_, _, "KeyType") => Value::Int([0, 1][many % 2]),
            (_, _, "ForgottenTopicsData") => Value::List(Vec::new()),
            (Shape::Bool, ..) => Value::Bool(many == 0),
            (Shape::Uuid, Some(_), _) => Value::Uuid(id(self.name())),
            (Shape::Uuid, None, _) => Value::Uuid([3; 16]),
            (Shape::Texts, role, _) => {
                let texts = (0..=many).map(|_| match role {
                    Some(_) => text(self.name()),
                    None => text("x"),
                });
                Value::List(texts.collect())
            }
            (Shape::Structs(layout), ..) => {
                let elements = (0..=many).map(|_| Value::Struct(self.message(layout)));
                Value::List(elements.collect())
            }
            (Shape::Struct(layout), ..) => Value::Struct(self.message(layout)),
            (Shape::Bytes | Shape::Records, ..) => Value::Bytes(vec![7; many * 1000].into()),
            (Shape::Packed(width), ..) => Value::Packed(vec![0; width * many].into()),
            (Shape::Float64, ..) => Value::Float(1.5),
            _ => Value::Int(many as i64),
        }
    }

    /// A subscription or assignment of any version, including one newer than the table.
    fn embedded(&mut self, kind: Embedded) -> Value {
        let version = i16::try_from(self.below(5)).unwrap();
        let layout = embedded(kind, version).unwrap();
        let mut bytes = BytesMut::new();
        bytes.put_i16(version);
        bytes.put(self.message(layout).to_bytes());
        if version == 4 {
            bytes.put_slice(b"something new");
        }
        Value::Bytes(Bytes::from(bytes))
    }
}
