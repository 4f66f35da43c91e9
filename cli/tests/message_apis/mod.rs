//! Message APIs: HTTP, SSE and WebSocket clients in front of real brokers.

mod amqp;
mod entrypoints;
mod fixture;
mod flows;
pub(crate) mod kafka;
mod kafka_delivery;
mod lifecycle;
mod mqtt;
mod options;
mod rollouts;
mod telemetry;
pub(crate) mod webhooks;
