//! Counts the upstream connections of one worker.

use std::sync::Arc;

use crate::tally::Tally;

/// Connection counters of one worker's pools.
#[derive(Debug, Default)]
pub struct PoolMetrics {
    /// Connections opened since the start.
    pub opened: Tally,
    /// Connections closed since the start.
    pub closed: Tally,
}

impl PoolMetrics {
    /// Counts a connection to an upstream until the result is dropped, on this worker's thread.
    pub(crate) fn upstream_connection(self: &Arc<Self>) -> OpenUpstream {
        self.opened.add(1);
        OpenUpstream(Arc::clone(self))
    }
}

/// A connection to an upstream while it is open.
#[derive(Debug)]
pub(crate) struct OpenUpstream(Arc<PoolMetrics>);

impl Drop for OpenUpstream {
    fn drop(&mut self) {
        self.0.closed.add(1);
    }
}
