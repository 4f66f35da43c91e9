//! The active TCP configuration.

use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};

use crate::routes::Routes;

/// The active configuration. A connection keeps the one it started with, until its API is
/// undeployed.
#[derive(Debug, Default)]
pub struct LiveTcpConfig(ArcSwap<Routes>);

impl LiveTcpConfig {
    /// Creates a holder with no APIs.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Activates a configuration, and signals connections of removed APIs to close.
    pub fn store(&self, routes: Arc<Routes>) {
        let now = Arc::clone(&routes);
        let before = self.0.swap(routes);
        for api in before.apis() {
            if now.api(api.id.as_str()).is_none() {
                api.retired.cancel();
            }
        }
    }

    /// The active configuration.
    #[must_use]
    pub fn load(&self) -> Guard<Arc<Routes>> {
        self.0.load()
    }
}
