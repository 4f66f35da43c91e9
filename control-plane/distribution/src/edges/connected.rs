//! The guard that lists an edge as connected for the life of its stream.

use std::sync::Arc;

use tidegate_sync::{edge::Position, node::Report};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::EdgeDirectory;

/// Guard that keeps an edge listed as connected until it is dropped.
#[derive(Debug)]
pub(crate) struct ConnectionGuard {
    directory: Arc<EdgeDirectory>,
    edge_id: String,
    session: u64,
    replaced: CancellationToken,
}

impl ConnectionGuard {
    pub(super) fn new(
        directory: Arc<EdgeDirectory>,
        edge_id: String,
        session: u64,
        replaced: CancellationToken,
    ) -> Self {
        Self {
            directory,
            edge_id,
            session,
            replaced,
        }
    }

    /// Resolves when the edge opens another stream to this node, with the status that closes this
    /// one.
    pub(crate) fn replaced(&self) -> impl Future<Output = Status> + Send + use<> {
        let replaced = self.replaced.clone();
        async move {
            replaced.cancelled().await;
            Status::aborted("the edge has opened another stream")
        }
    }

    /// Records a report from the edge.
    pub(crate) fn report(&self, report: &Report) {
        self.directory.report(&self.edge_id, self.session, report);
    }

    /// Records the relay through which the edge is connected.
    pub(crate) fn set_relay(&self, relay: &str) {
        let mut registry = self.directory.registry.lock();
        registry.set_relay(&self.edge_id, self.session, relay);
    }

    /// Records the latest published version of the edge's view.
    pub(crate) fn published(&self, position: &Position) {
        self.directory
            .published(&self.edge_id, self.session, position);
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.directory.disconnect(&self.edge_id, self.session);
    }
}
