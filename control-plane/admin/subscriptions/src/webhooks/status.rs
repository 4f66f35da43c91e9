//! What the leader knows about the webhooks of each API, for alerts and metrics.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

/// By environment and API ID. It has only APIs with a webhook that is accepted and not stopped.
pub(super) type ByApi = BTreeMap<(String, String), ApiWebhooks>;

/// The result of the last poll of the edges. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct WebhookStatus(Arc<Mutex<Option<Arc<ByApi>>>>);

/// Subscriptions, by ID.
#[derive(Clone, Debug, Default)]
pub struct ApiWebhooks {
    pub failed: Vec<String>,
    /// Those for which messages wait, with their number.
    pub backlogs: Vec<(String, u64)>,
    /// Those that no responding edge delivers.
    pub unreported: Vec<String>,
}

impl WebhookStatus {
    /// Returns `None` unless this node leads, and has polled.
    pub fn get(&self) -> Option<Arc<ByApi>> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    pub fn set(&self, status: Option<ByApi>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = status.map(Arc::new);
    }
}
