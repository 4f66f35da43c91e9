//! The settings of the `mqtt5`, `rabbitmq` and `mock` endpoints.

use super::server::TextField;
use crate::{limits, read::JsonCursor};

const DAY_SECONDS: u32 = 86_400;

/// The settings of an `mqtt5` endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MqttOptions {
    /// Seconds for which the broker keeps the session of a subscriber that has left.
    pub session_expiry: u32,
    /// How often a subscription that has lost its broker is opened again.
    pub reconnect_attempts: u32,
    /// Whether the broker retains published messages.
    pub retained: bool,
    /// Seconds after which a published message expires.
    pub message_expiry: Option<u32>,
    /// The response topic of published messages.
    pub response_topic: Option<String>,
}

/// The settings of a `rabbitmq` endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RabbitMqOptions {
    /// The exchange that queues are bound to.
    pub consumer: AmqpExchange,
    /// The exchange to publish to.
    pub producer: AmqpExchange,
    /// An existing queue to read, in place of one for each client.
    pub queue: Option<TextField>,
    /// Whether it is an error that no queue takes a published message.
    pub is_mandatory: bool,
}

/// An exchange of RabbitMQ, as it is declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AmqpExchange {
    /// Its name, unless an attribute has to give it.
    pub name: Option<TextField>,
    /// Its type, such as `topic`.
    pub kind: String,
    /// Whether it survives a restart of the broker.
    pub durable: bool,
    /// Whether it is deleted with its last binding.
    pub auto_delete: bool,
}

/// The settings of a `mock` endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MockOptions {
    /// Time between messages.
    pub interval_ms: u32,
    /// The content of each.
    pub content: String,
    /// How many there are; `None` for no end.
    pub count: Option<u64>,
    /// The headers of each.
    pub headers: Vec<(String, String)>,
    /// Its metadata.
    pub metadata: Vec<(String, String)>,
}

impl MqttOptions {
    pub(super) fn read(shared: &JsonCursor<'_>) -> Self {
        // -1 stands for no expiry.
        let seconds = |at: &JsonCursor<'_>, name, default| {
            u32::try_from(at.integer(name, -1..=u32::MAX.into(), default)).ok()
        };
        let producer = shared.part("producer");
        Self {
            session_expiry: seconds(shared, "sessionExpiryInterval", DAY_SECONDS.into())
                .unwrap_or(u32::MAX),
            reconnect_attempts: shared.unsigned("reconnectAttempts", 0..=10, 3),
            retained: producer.flag("retained", false),
            message_expiry: seconds(&producer, "messageExpiryInterval", -1),
            response_topic: producer
                .text("responseTopic", limits::URL)
                .filter(|topic| !topic.is_empty()),
        }
    }
}

impl RabbitMqOptions {
    pub(super) fn read(shared: &JsonCursor<'_>) -> Self {
        let exchange = |side| {
            let at = shared.part(side).part("exchange");
            AmqpExchange {
                name: TextField::optional(&at, "name"),
                kind: at
                    .text("type", 255)
                    .map_or_else(|| "topic".to_owned(), |kind| kind.to_ascii_lowercase()),
                durable: at.flag("durable", true),
                auto_delete: at.flag("autoDelete", false),
            }
        };
        Self {
            consumer: exchange("consumer"),
            producer: exchange("producer"),
            queue: TextField::optional(&shared.part("consumer"), "queue"),
            is_mandatory: shared.part("producer").flag("mandatory", false),
        }
    }
}

impl MockOptions {
    pub(super) fn read(own: &JsonCursor<'_>) -> Self {
        let pairs = |name| {
            let pair = |at: &JsonCursor<'_>| {
                (
                    at.required_text("name", limits::NAME),
                    at.text("value", limits::URL).unwrap_or_default(),
                )
            };
            own.list(name, limits::ENDPOINT_HEADERS)
                .iter()
                .map(pair)
                .collect()
        };
        Self {
            interval_ms: own.unsigned("messageInterval", 0..=DAY_SECONDS * 1000, 1000),
            content: own
                .text("messageContent", limits::LONG_TEXT)
                .unwrap_or_else(|| "mock message".to_owned()),
            count: u64::try_from(own.integer("messageCount", -1..=i64::MAX, -1)).ok(),
            headers: pairs("headers"),
            metadata: pairs("metadata"),
        }
    }
}
