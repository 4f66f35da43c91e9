//! The configuration that is served now.

use std::{any::Any, fmt::Debug, sync::Arc};

use arc_swap::ArcSwapOption;
use tidegate_edge_core::{
    discovery::DiscoveredGroup, endpoint::CompiledGroup, health::CheckedEndpoint, watch::Watched,
};

use crate::{compile::CompiledSnapshot, endpoint::HttpBlueprint};

/// The active configuration; workers look at it once per request, a change swaps it whole.
///
/// A request ends on the configuration it began with, whatever is stored meanwhile.
#[derive(Debug, Default)]
pub struct Live(ArcSwapOption<CompiledSnapshot>);

impl Live {
    /// Nothing is served yet.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes a configuration active; returns the one before it.
    pub fn store(&self, snapshot: Arc<CompiledSnapshot>) -> Option<Arc<CompiledSnapshot>> {
        self.0.swap(Some(snapshot))
    }

    /// The active configuration.
    #[must_use]
    pub fn load(&self) -> Option<Arc<CompiledSnapshot>> {
        self.0.load_full()
    }

    /// Whether `known` is still the active configuration: no shared counter is touched.
    pub(crate) fn is_current(&self, known: Option<&Arc<CompiledSnapshot>>) -> bool {
        match (&*self.0.load(), known) {
            (Some(active), Some(known)) => Arc::ptr_eq(active, known),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        }
    }
}

impl Watched for Live {
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.load()?)
    }

    fn discovered(&self) -> Vec<DiscoveredGroup> {
        of_groups(self, DiscoveredGroup::of)
    }

    fn checked(&self) -> Vec<CheckedEndpoint> {
        of_groups(self, CheckedEndpoint::of)
    }
}

/// What `find` finds in the groups of all APIs.
fn of_groups<T, F: IntoIterator<Item = T>>(
    live: &Live,
    find: impl Fn(&str, &CompiledGroup<HttpBlueprint>) -> F,
) -> Vec<T> {
    let snapshot = live.load();
    let apis = snapshot.iter().flat_map(|snapshot| snapshot.apis());
    let mut found = Vec::new();
    for served in apis {
        for group in served.api.endpoints.groups() {
            found.extend(find(served.api.id.as_str(), group));
        }
    }
    found
}
