//! What stands between a Kafka client, its broker and their messages: where clients reach brokers, what topics, groups and
//! transactional ids are called on either side, and what a client may do.
//!
//! Pure: a [`Rewriter`] takes frames and gives frames. Sockets, queues and clocks are the gateway's.
#![warn(missing_docs)]

mod asked;
mod client;
mod config_names;
mod configs;
mod contents;
mod creation;
mod endpoints;
mod error_text;
mod exceptions;
mod fetch_size;
mod inward;
mod membership;
mod names;
mod naming;
mod outward;
mod patience;
mod records;
mod refusals;
mod rewriter;
mod rights;
mod sessions;
mod streamed_fetch;
#[cfg(test)]
mod tests;

pub use asked::{Asked, Broken, Inward, Outward, Reason};
pub use client::{Client, Cluster};
pub use rewriter::{Rewriter, throttled};
pub use streamed_fetch::StreamedFetch;
