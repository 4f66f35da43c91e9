//! Client connections whose API is not known yet.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tidegate_policy::budget::{ApiShares, Budgets, Permit, Resource, Shed};
use tokio_util::sync::CancellationToken;

/// The connections of one data plane that wait for their clients to name an API. Together they have one share. Beyond it the
/// oldest is evicted, because rejecting the newest would let silent clients lock out all APIs.
#[derive(Debug)]
pub struct UnroutedConnections {
    shares: ApiShares,
    resource: Resource,
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    last_id: u64,
    by_id: BTreeMap<u64, (Permit, CancellationToken)>,
}

/// One such connection.
#[derive(Debug)]
pub struct Unrouted {
    all: Arc<UnroutedConnections>,
    id: u64,
    evicted: CancellationToken,
}

impl UnroutedConnections {
    /// Creates an empty set, whose connections count as `resource`.
    #[must_use]
    pub fn new(budgets: &Budgets, resource: Resource) -> Arc<Self> {
        Arc::new(Self {
            shares: budgets.unassigned(),
            resource,
            waiting: Mutex::default(),
        })
    }

    /// Counts a new connection.
    ///
    /// # Errors
    /// Routed connections use the whole total.
    pub fn accept(self: &Arc<Self>) -> Result<Unrouted, Shed> {
        let mut waiting = self.waiting.lock();
        let permit = match self.shares.acquire(self.resource, 1) {
            Ok(permit) => permit,
            Err(shed) => {
                let (_, (permit, evicted)) = waiting.by_id.pop_first().ok_or(shed)?;
                evicted.cancel();
                permit
            }
        };
        waiting.last_id += 1;
        let (id, evicted) = (waiting.last_id, CancellationToken::new());
        waiting.by_id.insert(id, (permit, evicted.clone()));
        Ok(Unrouted {
            all: Arc::clone(self),
            id,
            evicted,
        })
    }
}

impl Unrouted {
    /// Runs the work that calls [`Self::route`]; `None` if the connection is evicted before that, and must close.
    pub async fn unless_evicted<T>(&self, routing: impl Future<Output = T>) -> Option<T> {
        self.evicted.run_until_cancelled(routing).await
    }

    /// Counts the connection against its API from now on.
    ///
    /// # Errors
    /// The API has used up its share. The connection no longer counts, so it must close at once.
    pub fn route(&self, to: &ApiShares) -> Result<Permit, Shed> {
        match self.remove() {
            Some(mut permit) => permit.transfer(to).map(|()| permit),
            None => to.acquire(self.all.resource, 1),
        }
    }

    fn remove(&self) -> Option<Permit> {
        let removed = self.all.waiting.lock().by_id.remove(&self.id);
        removed.map(|(permit, _)| permit)
    }
}

impl Drop for Unrouted {
    fn drop(&mut self) {
        self.remove();
    }
}
