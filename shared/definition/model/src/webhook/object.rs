//! The webhook of a subscription, as edges receive it.

use serde::{Deserialize, Serialize};

/// What an edge needs to deliver a subscription, and whether it is the one to do so.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WebhookObject {
    /// The JSON of its [`ConsumerConfiguration`](super::ConsumerConfiguration), sealed.
    pub configuration: String,
    /// The secrets that sign its requests, newest first.
    pub secrets: Vec<SealedSecret>,
    /// The right to deliver it.
    pub lease: Lease,
    /// Whether it waits for a restart: it has failed, or its subscriber has stopped it.
    pub has_failed: bool,
    /// The time of the first messages that belong to it, in Unix milliseconds.
    pub since_ms: u64,
    /// The time from which messages are to be sent again, until the holder reports that it has gone back there.
    pub replay_from_ms: Option<u64>,
    /// Where Kafka's topics ended when it was accepted; empty if that is unknown.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub start_position: String,
    /// The position of a message to drop, until the holder reports that it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skip_position: Option<String>,
}

/// A signing secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecret {
    /// The secret, sealed.
    pub sealed: String,
    /// When it no longer signs, in Unix milliseconds.
    pub expires_ms: Option<u64>,
}

/// The right of one process to deliver a subscription.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lease {
    /// The ID of the edge; empty until one is chosen.
    pub edge: String,
    /// The ID of its process.
    pub process: String,
    /// The fencing token. It grows with each new holder, restart, replay and configuration.
    pub epoch: u64,
}
