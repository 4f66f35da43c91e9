//! Counts the upstream connections of one worker.

use std::sync::Arc;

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
    pub(crate) fn upstream_connection(self: &Arc<Self>) -> UpstreamConnectionGuard {
        self.opened.add(1);
        UpstreamConnectionGuard(Arc::clone(self))
    }
}

/// Guard that counts an open upstream connection.
#[derive(Debug)]
pub(crate) struct UpstreamConnectionGuard(Arc<PoolMetrics>);

impl Drop for UpstreamConnectionGuard {
    fn drop(&mut self) {
        self.0.closed.add(1);
    }
}
