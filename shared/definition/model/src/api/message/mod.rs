//! The typed configurations of the entrypoints and endpoints of message APIs. Source: Gravitee APIM 4.6.

mod endpoint;
mod entrypoint;
mod kafka;
mod options;
mod server;
mod webhook;

pub use self::{
    endpoint::{
        KAFKA, MOCK, MQTT5, MessageConnector, MessageEndpoint, RABBITMQ, SOLACE, incompatible_qos,
    },
    entrypoint::{
        HTTP_GET, HTTP_POST, HttpGetOptions, MessageEntrypoint, SSE, SseOptions, WEBSOCKET,
    },
    kafka::{GroupScope, IsolationLevel, KafkaOptions, OffsetReset, jaas_credentials},
    options::{AmqpExchange, MockOptions, MqttOptions, RabbitMqOptions},
    server::{BrokerServer, TextField},
    webhook::{FailureClass, WEBHOOK, WebhookOptions},
};
