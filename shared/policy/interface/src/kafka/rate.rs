//! Rate limits for Kafka connections.

use std::sync::Arc;

use tidegate_quota::mode::{Mode, Unreachable};

use crate::limiter::{LimitRequest, Window};

/// The quantity that a rate limit counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaMeasure {
    /// Admitted connections.
    Connections,
    /// Requests of any kind.
    Requests,
    /// Bytes of Produce requests.
    Produced,
    /// Bytes of Fetch responses.
    Fetched,
}

/// A rate limit shared by all connections with the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaRate {
    /// The quantity that is counted.
    pub measure: KafkaMeasure,
    /// Key of the counter, which includes the measure and the limit.
    pub key: Arc<str>,
    /// Maximum amount per second.
    pub per_second: u64,
    /// How edges share the limit.
    pub mode: Mode,
    /// The behaviour while the counter's owner is unreachable.
    pub unreachable: Unreachable,
}

impl KafkaRate {
    /// Builds the limiter request for `amount`, which may exceed one second's limit. `tenant` is
    /// the API.
    #[must_use]
    pub fn charge<'a>(&'a self, tenant: &'a str, amount: u64, now_ms: u64) -> LimitRequest<'a> {
        LimitRequest {
            key: &self.key,
            secret: None,
            tenant,
            limit: self.per_second,
            window: Window::Millis(1000),
            weight: amount,
            now_ms,
            mode: self.mode,
            unreachable: self.unreachable,
        }
    }
}
