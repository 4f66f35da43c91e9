//! The Kafka client of an edge: a [`Consumer`] with consumer groups, and an idempotent producer
//! ([`Client::produce`]). The Kafka gateway shares its [`login`].
//!
//! A client belongs to one worker thread and starts no other. It uses request versions that
//! brokers have supported since Kafka 2.1, and reads the IDs of topics from those that have them.

#![warn(missing_docs)]

mod client;
#[cfg(test)]
mod client_tests;
mod config;
mod connection;
mod consumer;
mod error;
pub mod login;
mod partition;
mod retry;

pub use self::{
    client::Client,
    config::ClientConfig,
    consumer::{Commits, Consumed, Consumer, ConsumerOptions, LagProbe, Receipt, Topics},
    error::ClientError,
    partition::{Cursor, Partition},
};
