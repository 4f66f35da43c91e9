//! The guard that lists an edge as connected for the life of its stream.

use std::sync::Arc;

use tidegate_sync::{edge::Position, node::Report};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::EdgeDirectory;

/// Keeps an edge listed as connected; dropping it ends that.
#[derive(Debug)]
pub(crate) struct Connected {
    directory: Arc<EdgeDirectory>,
    edge_id: String,
    session: u64,
    replaced: CancellationToken,
}

impl Connected {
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

    /// Resolves when the edge has opened another stream to this node, with what it is told on this one before that ends.
    pub(crate) fn replaced(&self) -> impl Future<Output = Status> + Send + use<> {
        let replaced = self.replaced.clone();
        async move {
            replaced.cancelled().await;
            Status::aborted("the edge has opened another stream")
        }
    }

    /// Notes what the edge said.
    pub(crate) fn report(&self, report: &Report) {
        self.directory.report(&self.edge_id, self.session, report);
    }

    /// Notes which relay the edge follows through.
    pub(crate) fn through(&self, relay: &str) {
        let mut registry = self.directory.registry.lock();
        registry.through(&self.edge_id, self.session, relay);
    }

    /// Notes the newest published version of the edge's view.
    pub(crate) fn published(&self, position: &Position) {
        self.directory
            .published(&self.edge_id, self.session, position);
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.directory.disconnect(&self.edge_id, self.session);
    }
}
