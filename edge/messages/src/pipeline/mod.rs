//! The way of a message between an entrypoint and an endpoint: its steps, failover, and what is recorded of it.

mod failover;
mod flows;
mod processor;
mod publish;
mod subscribe;

pub use flows::MessageFlows;
pub(crate) use {
    publish::{Publisher, publish_unprocessed},
    subscribe::{Events, SubscribeOptions, subscribe},
};
