//! The active TCP configuration.

use std::{any::Any, sync::Arc};

use arc_swap::{ArcSwap, Guard};
use tidegate_edge_core::{
    discovery::DiscoveredGroup,
    watch::{CheckedEndpoint, Superseded, WatchSource},
};
use tokio::sync::watch;

use crate::routes::{Routes, TcpApi};

/// The active configuration. A connection keeps the one it started with, until its API is
/// undeployed.
#[derive(Debug, Default)]
pub struct LiveTcpConfig {
    active: ArcSwap<Routes>,
    changes: watch::Sender<()>,
    /// Only those that were warming. A connection keeps its API alive, but not the rest of its configuration.
    superseded: Superseded<TcpApi>,
}

impl LiveTcpConfig {
    /// Creates a holder with no APIs.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Activates a configuration, and signals connections of removed APIs to close.
    pub fn store(&self, routes: Arc<Routes>) {
        let now = Arc::clone(&routes);
        let before = self.active.swap(routes);
        for api in before.apis().filter(|api| api.group.is_warming()) {
            self.superseded.push(api);
        }
        self.changes.send_replace(());
        for api in before.apis() {
            if now.api(api.id.as_str()).is_none() {
                api.retired.cancel();
            }
        }
    }

    /// The active configuration.
    #[must_use]
    pub fn load(&self) -> Guard<Arc<Routes>> {
        self.active.load()
    }
}

impl WatchSource for LiveTcpConfig {
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::<Routes>::clone(&self.load()))
    }

    fn activations(&self) -> Option<watch::Receiver<()>> {
        Some(self.changes.subscribe())
    }

    fn discovered(&self) -> Vec<DiscoveredGroup> {
        let routes = self.load();
        let apis = routes.apis();
        apis.filter_map(|api| DiscoveredGroup::of(api.id.as_str(), &api.group))
            .collect()
    }

    fn take_skipped(&self, _seen: Option<&(dyn Any + Send + Sync)>) -> Vec<DiscoveredGroup> {
        let apis = self.superseded.take(None).into_iter();
        apis.filter_map(|api| DiscoveredGroup::of(api.id.as_str(), &api.group))
            .collect()
    }

    fn checked(&self) -> Vec<CheckedEndpoint> {
        let routes = self.load();
        let apis = routes.apis();
        apis.flat_map(|api| CheckedEndpoint::of(api.id.as_str(), &api.group))
            .collect()
    }

    fn has_analytics(&self, api: &str) -> bool {
        self.load().api(api).is_some_and(|api| api.has_analytics)
    }
}
