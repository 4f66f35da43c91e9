//! Counts and limits the reads that wait for a read index.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

/// Maximum readers waiting for one confirmation.
pub(crate) const WAITING_MAX: usize = 16_384;

/// Counts the reads that await leadership confirmation from a quorum. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct PendingReads(Arc<AtomicUsize>);

/// Counts as one pending read until dropped.
#[derive(Debug)]
pub(crate) struct PendingReadGuard(Arc<AtomicUsize>);

impl PendingReads {
    pub(crate) fn register(&self) -> PendingReadGuard {
        self.0.fetch_add(1, Ordering::SeqCst);
        PendingReadGuard(Arc::clone(&self.0))
    }

    pub(crate) fn has_pending(&self) -> bool {
        self.0.load(Ordering::SeqCst) > 0
    }
}

impl Drop for PendingReadGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}
