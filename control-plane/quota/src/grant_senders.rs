//! Routes grants to edge streams. A grant may be for another edge than the one that reported.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tidegate_quota::{EdgeId, Grant, TenantId};
use tokio::sync::mpsc;

/// Maximum number of queued grant batches per stream. Further ones are dropped and requested again.
const QUEUE_MAX: usize = 64;
/// Number of entries at which those of disconnected edges are dropped.
const ENTRIES_MAX: usize = STREAMS_MAX + 4096;

/// Grant channels of this node's edges, by edge process ID.
#[derive(Debug, Default)]
pub(crate) struct GrantSenders {
    edges: Mutex<HashMap<EdgeId, GrantSender>>,
}

#[derive(Debug)]
struct GrantSender {
    name: Arc<str>,
    tenant: TenantId,
    /// Closed when the edge has disconnected.
    grants: mpsc::Sender<Vec<Grant>>,
}

impl GrantSenders {
    /// Registers an edge's stream, replacing an earlier stream of the same process.
    pub(crate) fn connect(
        &self,
        edge: EdgeId,
        name: &str,
        tenant: TenantId,
    ) -> mpsc::Receiver<Vec<Grant>> {
        let (grants, receiver) = mpsc::channel(QUEUE_MAX);
        let name = Arc::from(name);
        let mut edges = self.edges.lock();
        if edges.len() >= ENTRIES_MAX {
            edges.retain(|_, sender| !sender.grants.is_closed());
        }
        edges.insert(
            edge,
            GrantSender {
                name,
                tenant,
                grants,
            },
        );
        receiver
    }

    /// Sends grants to their edges. Grants for disconnected or slow edges are dropped.
    pub(crate) fn send(&self, grants: Vec<(EdgeId, Grant)>) {
        let mut by_edge: HashMap<EdgeId, Vec<Grant>> = HashMap::new();
        for (edge, grant) in grants {
            by_edge.entry(edge).or_default().push(grant);
        }
        let edges = self.edges.lock();
        for (edge, grants) in by_edge {
            if let Some(sender) = edges.get(&edge) {
                // An edge that is waiting for them requests them again.
                let _ = sender.grants.try_send(grants);
            }
        }
    }

    /// Sends a grant to all connected edges of a tenant, skipping slow ones.
    pub(crate) fn broadcast(&self, tenant: TenantId, grant: Grant) {
        let edges = self.edges.lock();
        for sender in edges.values().filter(|sender| sender.tenant == tenant) {
            let _ = sender.grants.try_send(vec![grant]);
        }
    }

    /// Returns the name of a connected or recently connected edge.
    pub(crate) fn name(&self, edge: EdgeId) -> Option<Arc<str>> {
        let edges = self.edges.lock();
        edges.get(&edge).map(|sender| Arc::clone(&sender.name))
    }
}

/// Maximum concurrent streams per node, one per edge.
pub(crate) const STREAMS_MAX: usize = 20_000;
