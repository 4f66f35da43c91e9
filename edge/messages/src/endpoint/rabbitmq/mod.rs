//! The `rabbitmq` endpoint, over AMQP 0-9-1. A worker has one connection for its subscribers, each with a channel, and
//! one for its publishers, so that a broker which blocks publishers still delivers.

mod connector;
mod consumer;
mod convert;
mod exchange;
mod publisher;
mod queue;
mod runtime;

pub(super) use connector::{RabbitMq, TOPICS};
