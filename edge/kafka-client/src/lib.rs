//! The Kafka client of an edge: a [`Consumer`] with consumer groups, and an idempotent producer
//! ([`Client::produce`]). The Kafka gateway shares its [`login`].
//!
//! A client belongs to one worker thread and starts no other. It uses fixed request versions, which
//! brokers have supported since Kafka 2.1.

#![warn(missing_docs)]

mod client;
mod connection;
mod consumer;
mod error;
pub mod login;
mod metadata;
mod partition;
mod producer;
mod retry;

pub use self::{
    client::{Client, ClientConfig},
    consumer::{Commits, Consumed, Consumer, ConsumerOptions, Receipt, Topics},
    error::ClientError,
    partition::{Cursor, Partition},
};
