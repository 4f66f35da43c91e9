//! The native APIs that are served now.

use std::sync::{Arc, OnceLock};

use arc_swap::{ArcSwap, Guard};
use tokio::sync::watch;

use super::ports::Ports;
use crate::{cluster::BrokerDiscovery, routes::KafkaRoutes};

/// The active configuration. Connections re-check it whenever it changes.
#[derive(Debug, Default)]
pub struct KafkaLive {
    routes: ArcSwap<KafkaRoutes>,
    changed: watch::Sender<()>,
    /// State that compilations need to find port conflicts. Set when an edge with plain-text ports
    /// starts.
    pub(crate) plain: OnceLock<(Arc<Ports>, BrokerDiscovery)>,
}

impl KafkaLive {
    /// Creates an empty configuration.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Activates a configuration. Connections that it would not admit unchanged close once their
    /// in-flight requests finish.
    pub fn store(&self, routes: Arc<KafkaRoutes>) {
        self.routes.store(routes);
        self.changed.send_replace(());
    }

    /// The active configuration.
    #[must_use]
    pub fn load(&self) -> Guard<Arc<KafkaRoutes>> {
        self.routes.load()
    }

    /// Returns an owned reference to the active configuration.
    pub(crate) fn load_full(&self) -> Arc<KafkaRoutes> {
        self.routes.load_full()
    }

    /// Subscribes to configuration changes.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }
}
