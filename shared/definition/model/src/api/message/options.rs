//! The settings of the `mqtt5`, `rabbitmq` and `mock` endpoints.

use super::server::TextField;
use crate::api::fields::{
    exchange, header, mock, mqtt_connection, mqtt_producer, rabbitmq_connection, rabbitmq_consumer,
    rabbitmq_producer,
};
use crate::{limits, read::JsonCursor};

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
        let seconds = |at: &JsonCursor<'_>, field| u32::try_from(at.signed(field)).ok();
        let producer = shared.part(&mqtt_connection::producer);
        Self {
            session_expiry: seconds(shared, mqtt_connection::sessionExpiryInterval)
                .unwrap_or(u32::MAX),
            reconnect_attempts: shared.number(mqtt_connection::reconnectAttempts),
            retained: producer.is_set(mqtt_producer::retained),
            message_expiry: seconds(&producer, mqtt_producer::messageExpiryInterval),
            response_topic: producer
                .text(&mqtt_producer::responseTopic, limits::URL)
                .filter(|topic| !topic.is_empty()),
        }
    }
}

impl RabbitMqOptions {
    pub(super) fn read(shared: &JsonCursor<'_>) -> Self {
        let exchange = |side| {
            let at = shared.part(side).part(&rabbitmq_consumer::exchange);
            AmqpExchange {
                name: TextField::optional(&at, &exchange::name),
                kind: at
                    .text_or_default(exchange::r#type, 255)
                    .to_ascii_lowercase(),
                durable: at.is_set(exchange::durable),
                auto_delete: at.is_set(exchange::autoDelete),
            }
        };
        Self {
            consumer: exchange(&rabbitmq_connection::consumer),
            producer: exchange(&rabbitmq_connection::producer),
            queue: TextField::optional(&shared.part(&rabbitmq_connection::consumer), "queue"),
            is_mandatory: shared
                .part(&rabbitmq_connection::producer)
                .is_set(rabbitmq_producer::mandatory),
        }
    }
}

impl MockOptions {
    pub(super) fn read(own: &JsonCursor<'_>) -> Self {
        let pairs = |name| {
            let pair = |at: &JsonCursor<'_>| {
                (
                    at.required_text(&header::name, limits::NAME),
                    at.text(&header::value, limits::URL).unwrap_or_default(),
                )
            };
            own.list(name, limits::ENDPOINT_HEADERS)
                .iter()
                .map(pair)
                .collect()
        };
        Self {
            interval_ms: own.number(mock::messageInterval),
            content: own.text_or_default(mock::messageContent, limits::LONG_TEXT),
            count: u64::try_from(own.signed(mock::messageCount)).ok(),
            headers: pairs(&mock::headers),
            metadata: pairs(&mock::metadata),
        }
    }
}
