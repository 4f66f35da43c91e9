//! CheckQuorum: silences a leader that has lost its quorum.
//!
//! A leader that can send but not receive commits nothing, yet each of its messages stops the
//! followers from electing another (databendlabs/openraft#2080). So a leader with no quorum ack for
//! one election timeout stops sending. openraft does this for heartbeats, which it retries
//! periodically; this module does it for log replication too, until a heartbeat is acknowledged.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, OnceLock},
    time::Duration,
};

use openraft::{
    Instant as _, RaftMetrics, async_runtime::WatchReceiver as _,
    type_config::alias::WatchReceiverOf,
};
use tokio::time::Instant;

use crate::types::TypeConfig;

type Metrics = WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>;

/// Tracks quorum acks while this node leads. Clones share it.
#[derive(Clone)]
pub(crate) struct QuorumTracker {
    metrics: Arc<OnceLock<Metrics>>,
    timeout: Duration,
}

impl fmt::Debug for QuorumTracker {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("QuorumTracker")
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

impl QuorumTracker {
    /// `timeout` is the longest allowed time without a quorum ack.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            metrics: Arc::default(),
            timeout,
        }
    }

    /// Attaches the Raft metrics. This is a separate step because Raft is created after the
    /// network.
    pub(crate) fn attach(&self, metrics: Metrics) {
        // Called only once.
        let _ = self.metrics.set(metrics);
    }

    /// Returns the last index that each node has acknowledged to this leader, and this node's applied index.
    pub(crate) fn matched(&self) -> (BTreeMap<u64, u64>, u64) {
        let Some(metrics) = self.metrics.get() else {
            return Default::default();
        };
        let metrics = metrics.borrow_watched();
        let matched = metrics
            .replication
            .iter()
            .flatten()
            .filter_map(|(node, log_id)| Some((*node, log_id.as_ref()?.index)));
        (
            matched.collect(),
            metrics
                .last_applied
                .as_ref()
                .map_or(0, |log_id| log_id.index),
        )
    }

    /// Returns true if no quorum has acknowledged within the timeout. `since` is when this leader
    /// started replicating.
    pub(crate) fn is_lost(&self, since: Instant) -> bool {
        let since_ack = self.metrics.get().and_then(|metrics| {
            let metrics = metrics.borrow_watched();
            metrics
                .last_quorum_acked
                .as_ref()
                .map(|sent| sent.elapsed())
        });
        let elapsed = since_ack.unwrap_or(Duration::MAX).min(since.elapsed());
        elapsed >= self.timeout
    }
}
