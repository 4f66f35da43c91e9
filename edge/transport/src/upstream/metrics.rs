//! Counts the upstream connections of one worker.

use std::sync::Arc;

use tidegate_policy::budget::Permit;

use crate::tally::LocalCounter;

/// Connection counters of one worker's pools.
#[derive(Debug, Default)]
pub struct PoolMetrics {
    /// Connections opened since the start.
    pub opened: LocalCounter,
    /// Connections closed since the start.
    pub closed: LocalCounter,
}

impl PoolMetrics {
    /// Counts a connection to an upstream until the result is dropped, on this worker's thread.
    pub(crate) fn upstream_connection(self: &Arc<Self>, permit: Permit) -> UpstreamConnectionGuard {
        self.opened.add(1);
        UpstreamConnectionGuard {
            metrics: Arc::clone(self),
            _permit: permit,
        }
    }
}

/// Guard that counts an open upstream connection.
#[derive(Debug)]
pub(crate) struct UpstreamConnectionGuard {
    metrics: Arc<PoolMetrics>,
    _permit: Permit,
}

impl Drop for UpstreamConnectionGuard {
    fn drop(&mut self) {
        self.metrics.closed.add(1);
    }
}
