//! Per-API connection limit: caps each API at half of the edge's connections.

use std::{collections::HashMap, sync::Arc};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_model::ApiId;

/// An API may use at most 1/N of the connections.
const API_SHARE_DIVISOR: usize = 2;

/// Tracks the connections of each API.
#[derive(Debug)]
pub(crate) struct ConnectionLimit {
    per_api_max: usize,
    /// Each connection holds a clone of its API's `Arc`, so the reference count is the connection
    /// count.
    apis: Mutex<HashMap<ApiId, Arc<()>, RandomState>>,
}

impl ConnectionLimit {
    /// Creates the limit for an edge with `connections_max` connections.
    pub(crate) fn new(connections_max: usize) -> Self {
        Self {
            per_api_max: connections_max.div_ceil(API_SHARE_DIVISOR),
            apis: Mutex::default(),
        }
    }

    /// Acquires a connection permit for an API; `None` if the API is at its limit.
    pub(crate) fn try_acquire(&self, api: &ApiId) -> Option<Arc<()>> {
        let mut apis = self.apis.lock();
        if !apis.contains_key(api) {
            // Prunes APIs without connections.
            apis.retain(|_, permit| Arc::strong_count(permit) > 1);
        }
        let permit = apis.entry(api.clone()).or_default();
        // The map itself holds one reference.
        (Arc::strong_count(permit) <= self.per_api_max).then(|| Arc::clone(permit))
    }
}
