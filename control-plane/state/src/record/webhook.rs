//! The webhook of a subscription to a push plan.

/// How the messages of a subscription are delivered, and by which edge.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct WebhookRecord {
    /// The consumer configuration, sealed JSON.
    #[prost(string, tag = "1")]
    pub configuration: String,
    /// The same without its credentials, JSON.
    #[prost(string, tag = "2")]
    pub masked_configuration: String,
    /// The signing secrets, newest first.
    #[prost(message, repeated, tag = "3")]
    pub secrets: Vec<SigningSecretRecord>,
    /// Why it has failed; empty unless it has.
    #[prost(string, tag = "4")]
    pub failure_cause: String,
    /// The edge that holds the lease; empty until one is chosen.
    #[prost(string, tag = "5")]
    pub edge_id: String,
    /// The process of that edge.
    #[prost(string, tag = "6")]
    pub process_id: String,
    /// The fencing token of the lease: reports with another one are ignored.
    #[prost(uint64, tag = "7")]
    pub epoch: u64,
    /// When the subscription was accepted, in Unix milliseconds; 0 before that. A migrated webhook has the time of its
    /// first start, and `u64::MAX` before that.
    #[prost(uint64, tag = "8")]
    pub accepted_ms: u64,
    /// The start of a replay that the holder has not begun yet, in Unix milliseconds.
    #[prost(uint64, optional, tag = "9")]
    pub replay_from_ms: Option<u64>,
    /// Where Kafka's topics ended when it was accepted; empty if that is unknown.
    #[prost(string, tag = "10")]
    pub start_position: String,
    /// The position of the message that has caused the failure, if one has.
    #[prost(string, tag = "11")]
    pub failure_position: String,
    /// The position of a message that the holder has not skipped yet.
    #[prost(string, optional, tag = "12")]
    pub skip_position: Option<String>,
    /// Whether the subscriber has stopped it.
    #[prost(bool, tag = "13")]
    pub is_stopped: bool,
}

impl WebhookRecord {
    /// Whether it uses a field of feature level 6.
    pub(crate) fn has_newer_fields(&self) -> bool {
        !self.start_position.is_empty()
            || !self.failure_position.is_empty()
            || self.skip_position.is_some()
            || self.is_stopped
    }
}

/// A secret that signs the requests of a webhook.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SigningSecretRecord {
    /// The secret, sealed.
    #[prost(string, tag = "1")]
    pub sealed: String,
    /// When it no longer signs, in Unix milliseconds.
    #[prost(uint64, optional, tag = "2")]
    pub expires_ms: Option<u64>,
}
