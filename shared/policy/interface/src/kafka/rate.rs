//! Limits on how much, and how often.

use std::sync::Arc;

use tidegate_quota::mode::{Mode, Unreachable};

use crate::limiter::{LimitRequest, Window};

/// What a rate is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaMeasure {
    /// Connections that are let in.
    Connections,
    /// Requests of any kind.
    Requests,
    /// Bytes of Produce requests.
    Produced,
    /// Bytes of Fetch responses.
    Fetched,
}

/// A limit on what all connections with its key do together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaRate {
    /// What it counts.
    pub measure: KafkaMeasure,
    /// Key of the counter. It says what is counted and how much of it is allowed.
    pub key: Arc<str>,
    /// Most that may pass in a second.
    pub per_second: u64,
    /// How edges share the limit.
    pub mode: Mode,
    /// What happens while nobody can count.
    pub unreachable: Unreachable,
}

impl KafkaRate {
    /// What to charge a limiter with. `tenant` is the API; `amount` may be more than a second allows.
    #[must_use]
    pub fn charge<'a>(&'a self, tenant: &'a str, amount: u64, now_ms: u64) -> LimitRequest<'a> {
        LimitRequest {
            key: &self.key,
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
