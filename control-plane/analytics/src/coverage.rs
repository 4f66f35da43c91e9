//! What a result lacks although all nodes have responded: deleted data, removed nodes, and edges that have not reported.

/// The two kinds of data, each with its own retention.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Data {
    Rollups,
    Logs,
}

/// The times before which data is deleted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Deleted {
    pub(crate) expired_ms: u64,
    /// For lack of space, on any node.
    pub(crate) evicted_ms: u64,
}

impl Deleted {
    /// Returns from when a result that starts at `from_ms` is complete; 0 if all of it is. A query without a start asks for
    /// what the retention keeps.
    pub(crate) fn complete_from_ms(self, from_ms: u64) -> u64 {
        let complete_ms = self.expired_ms.max(self.evicted_ms);
        let wanted_ms = if from_ms == 0 {
            self.expired_ms
        } else {
            from_ms
        };
        if complete_ms > wanted_ms {
            complete_ms
        } else {
            0
        }
    }
}
