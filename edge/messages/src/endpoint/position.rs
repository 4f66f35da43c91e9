//! What names one message to operators.

use std::fmt;

use bytes::Bytes;
use tidegate_expression::{Text, Value};
use tidegate_policy::Message;

/// It is the same each time the broker delivers the message.
#[derive(Clone, Debug)]
pub(crate) enum Position {
    /// `orders@0#41`.
    Offset {
        topic: Text,
        partition: i64,
        offset: i64,
    },
    /// `sensors/hall#9f2c…`, with a digest of the payload and of the ID that its producer may have set.
    Content {
        topic: Text,
        id: Text,
        payload: Bytes,
    },
    Id(Text),
    /// `frame 7`: the number of a message among those that one client has sent.
    Frame(u64),
}

pub(crate) fn metadata<'m>(message: &'m Message, name: &str) -> Option<&'m Value> {
    let found = message
        .metadata
        .iter()
        .find(|(known, _)| known.as_str() == name);
    found.map(|(_, value)| value)
}

impl Position {
    /// Returns that of a message from a broker, before its steps.
    pub(crate) fn of(message: &Message) -> Self {
        let text = |name| metadata(message, name).and_then(Value::to_text);
        let number = |name| metadata(message, name).and_then(Value::to_i64);
        let topic = text("topic")
            .or_else(|| text("routingKey"))
            .unwrap_or_default();
        match (number("partition").zip(number("offset")), &message.id) {
            (Some((partition, offset)), _) => Self::Offset {
                topic,
                partition,
                offset,
            },
            (None, Some(id)) => Self::Id(id.clone()),
            (None, None) => Self::Content {
                topic,
                id: text("messageId").unwrap_or_default(),
                payload: message.content.bytes().cloned().unwrap_or_default(),
            },
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Offset {
                topic,
                partition,
                offset,
            } => write!(formatter, "{topic}@{partition}#{offset}"),
            Self::Content { topic, id, payload } => {
                let digest = blake3::Hasher::new()
                    .update(id.as_bytes())
                    .update(payload)
                    .finalize();
                // Reports and records shorten long texts, and a position must still match after that.
                write!(
                    formatter,
                    "{}#{}",
                    &topic[..topic.floor_char_boundary(128)],
                    &digest.to_hex()[..16]
                )
            }
            Self::Id(id) => formatter.write_str(id),
            Self::Frame(number) => write!(formatter, "frame {number}"),
        }
    }
}
