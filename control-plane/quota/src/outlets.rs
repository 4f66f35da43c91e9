//! The ways back to edges: a grant may be for another edge than the one that reported.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tidegate_quota::{EdgeId, Grant, TenantId};
use tokio::sync::mpsc;

/// Batches of grants that may wait for one stream; those beyond are lost, and asked for again.
const WAITING_MAX: usize = 64;
/// Edges that are known by name, those that left included, before the latter are forgotten.
const KNOWN_MAX: usize = crate::stream::STREAMS_MAX + 4096;

/// Streams of edges on this node, by the life of the edge.
#[derive(Debug, Default)]
pub(crate) struct Outlets {
    edges: Mutex<HashMap<EdgeId, Outlet>>,
}

#[derive(Debug)]
struct Outlet {
    name: Arc<str>,
    tenant: TenantId,
    /// Closed when the edge has left.
    grants: mpsc::Sender<Vec<Grant>>,
}

impl Outlets {
    /// Opens the way to an edge. A later stream of the same life takes the place of an earlier one.
    pub(crate) fn connect(
        &self,
        edge: EdgeId,
        name: &str,
        tenant: TenantId,
    ) -> mpsc::Receiver<Vec<Grant>> {
        let (grants, waiting) = mpsc::channel(WAITING_MAX);
        let name = Arc::from(name);
        let mut edges = self.edges.lock();
        if edges.len() >= KNOWN_MAX {
            edges.retain(|_, outlet| !outlet.grants.is_closed());
        }
        edges.insert(
            edge,
            Outlet {
                name,
                tenant,
                grants,
            },
        );
        waiting
    }

    /// Sends grants to their edges, as far as they are connected and keep up.
    pub(crate) fn send(&self, grants: Vec<(EdgeId, Grant)>) {
        let mut of_edge: HashMap<EdgeId, Vec<Grant>> = HashMap::new();
        for (edge, grant) in grants {
            of_edge.entry(edge).or_default().push(grant);
        }
        let edges = self.edges.lock();
        for (edge, grants) in of_edge {
            if let Some(outlet) = edges.get(&edge) {
                // Whoever waits for them asks again.
                let _ = outlet.grants.try_send(grants);
            }
        }
    }

    /// Sends a grant to all edges of a tenant that are connected and keep up.
    pub(crate) fn broadcast(&self, tenant: TenantId, grant: Grant) {
        let edges = self.edges.lock();
        for outlet in edges.values().filter(|outlet| outlet.tenant == tenant) {
            let _ = outlet.grants.try_send(vec![grant]);
        }
    }

    /// Name of an edge that is or was here.
    pub(crate) fn name(&self, edge: EdgeId) -> Option<Arc<str>> {
        let edges = self.edges.lock();
        edges.get(&edge).map(|outlet| Arc::clone(&outlet.name))
    }
}
