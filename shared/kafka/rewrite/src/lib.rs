//! Rewrites Kafka messages between a client and its broker: advertised broker addresses, the names
//! of topics, groups and transactional IDs on each side, and authorisation.
//!
//! Sans-I/O: a [`Rewriter`] takes and returns frames. Sockets, queues and clocks belong to the
//! gateway.
#![warn(missing_docs)]

mod accounting;
mod client;
mod config_names;
mod configs;
mod contents;
mod creation;
mod encryption;
mod endpoints;
mod error_text;
mod exceptions;
mod fetch_bounds;
mod fetch_size;
mod fetched;
mod growth;
mod inbound;
mod membership;
mod names;
mod naming;
mod outbound;
mod pending_request;
mod permissions;
mod records;
mod rejections;
mod renaming;
mod rewriter;
mod sessions;
mod streamed_fetch;
#[cfg(test)]
mod tests;
mod throttle_time;
mod timeouts;
mod topic_rules;
mod whole_request;
mod withheld;

pub use accounting::{Incident, RecordAction, RecordOutcome, RecordReport};
pub use client::{ClientPolicy, Cluster};
pub use growth::{BatchHistory, Delivery, Pause, PausedBatch, RewrittenBatches, TopicKey};
pub use pending_request::{
    FatalRequestError, MalformedResponse, PendingRequest, RequestAction, ResponseAction,
};
pub use renaming::{Renaming, Stamp};
pub use rewriter::Rewriter;
pub use streamed_fetch::StreamedFetch;
pub use throttle_time::with_throttle_time;
