//! Message APIs: HTTP, SSE and WebSocket clients in front of real brokers.

mod accounting;
mod amqp;
mod contract;
mod entrypoints;
mod fixture;
mod flows;
pub(crate) mod kafka;
mod kafka_cluster;
mod kafka_delivery;
mod kafka_growth;
mod kafka_positions;
mod lifecycle;
mod mqtt;
mod mqtt_encryption;
mod options;
mod rabbitmq_queues;
mod rollouts;
mod telemetry;
pub(crate) mod webhooks;
