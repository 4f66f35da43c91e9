//! Memory budget for large frames that must be buffered in full. All connections share it, and each
//! API is capped at a fraction.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_model::ApiId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A frame needs a reservation once this many of its bytes have arrived.
pub(crate) const LARGE_FRAME_BYTES: usize = 1024 * 1024;
/// An API may use at most 1/N of the budget.
const API_SHARE_DIVISOR: usize = 2;
/// Bytes per semaphore permit.
const UNIT_BYTES: usize = 1024;

/// Budget of one direction. Requests and responses have separate budgets, so that a request
/// awaiting its response cannot deadlock on itself.
#[derive(Debug)]
pub(crate) struct MemoryBudget {
    global: Arc<Semaphore>,
    units_per_api: usize,
    apis: Mutex<HashMap<ApiId, Weak<Semaphore>, RandomState>>,
}

/// One API's part of a [`MemoryBudget`].
#[derive(Clone, Debug)]
pub(crate) struct ApiBudget {
    global: Arc<Semaphore>,
    per_api: Arc<Semaphore>,
    units_max: usize,
}

/// Reserved memory; released on drop.
#[derive(Debug)]
pub(crate) struct Reservation {
    _per_api: OwnedSemaphorePermit,
    _global: OwnedSemaphorePermit,
}

impl MemoryBudget {
    pub(crate) fn new(bytes: usize) -> Self {
        let units = (bytes / UNIT_BYTES).min(Semaphore::MAX_PERMITS);
        Self {
            global: Arc::new(Semaphore::new(units)),
            units_per_api: units / API_SHARE_DIVISOR,
            apis: Mutex::default(),
        }
    }

    /// Returns the budget of an API, which all its connections share.
    pub(crate) fn for_api(&self, api: &ApiId) -> ApiBudget {
        let mut apis = self.apis.lock();
        let per_api = apis.get(api).and_then(Weak::upgrade).unwrap_or_else(|| {
            // Prunes APIs without connections.
            apis.retain(|_, per_api| per_api.strong_count() > 0);
            let per_api = Arc::new(Semaphore::new(self.units_per_api));
            apis.insert(api.clone(), Arc::downgrade(&per_api));
            per_api
        });
        ApiBudget {
            global: Arc::clone(&self.global),
            per_api,
            units_max: self.units_per_api,
        }
    }
}

impl ApiBudget {
    /// Waits to reserve memory for a frame. A frame larger than the API's budget reserves all of
    /// it.
    ///
    /// The whole frame is reserved, not only what has arrived: two partial frames waiting for each
    /// other would deadlock.
    pub(crate) async fn reserve(&self, bytes: usize) -> Option<Reservation> {
        let units = (bytes / UNIT_BYTES).min(self.units_max);
        let units = u32::try_from(units).unwrap_or(u32::MAX);
        // The API's budget is acquired first, so that waiting for it does not block other APIs.
        let per_api = Arc::clone(&self.per_api)
            .acquire_many_owned(units)
            .await
            .ok()?;
        let global = Arc::clone(&self.global)
            .acquire_many_owned(units)
            .await
            .ok()?;
        Some(Reservation {
            _per_api: per_api,
            _global: global,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::{pin::pin, task::Poll};

    use super::*;

    /// Polls a future once.
    async fn poll_once<T>(future: impl Future<Output = T>) -> Option<T> {
        let mut future = pin!(future);
        std::future::poll_fn(|context| {
            Poll::Ready(match future.as_mut().poll(context) {
                Poll::Ready(value) => Some(value),
                Poll::Pending => None,
            })
        })
        .await
    }

    #[tokio::test]
    async fn one_api_cannot_exhaust_the_budget() {
        let budget = MemoryBudget::new(8 * LARGE_FRAME_BYTES);
        let api = |id| budget.for_api(&ApiId::parse(id).unwrap());
        let (orders, stock) = (api("orders"), api("stock"));
        let long = orders.reserve(100 * LARGE_FRAME_BYTES).await.unwrap();
        // Another connection of the same API.
        assert!(
            poll_once(api("orders").reserve(LARGE_FRAME_BYTES))
                .await
                .is_none()
        );
        assert!(
            poll_once(stock.reserve(2 * LARGE_FRAME_BYTES))
                .await
                .is_some()
        );
        drop(long);
        assert!(
            poll_once(orders.reserve(4 * LARGE_FRAME_BYTES))
                .await
                .is_some()
        );
    }
}
