//! Protocol-independent source of the endpoints to watch.

use std::{any::Any, fmt::Debug, sync::Arc};

use tokio::sync::watch;

use super::health_report::CheckedEndpoint;
use crate::discovery::DiscoveredGroup;

/// The groups and endpoints of some APIs that need a task.
#[derive(Debug, Default)]
pub struct Watched {
    /// Groups that use discovery.
    pub discovered: Vec<DiscoveredGroup>,
    /// Health-checked endpoints.
    pub checked: Vec<CheckedEndpoint>,
}

/// The APIs that differ between two configurations. What is on both sides keeps its task.
#[derive(Debug)]
pub struct WatchChanges {
    /// Their old versions.
    pub removed: Watched,
    /// Their new versions.
    pub added: Watched,
}

/// An endpoint that is ejected.
#[derive(Debug)]
pub struct EjectionReport {
    /// ID of its API.
    pub api: String,
    /// Its group.
    pub group: String,
    /// Its name.
    pub endpoint: String,
    /// When the ejection ends, Unix milliseconds.
    pub until_ms: u64,
    /// How its last call has failed.
    pub cause: &'static str,
}

/// A live configuration with endpoints that are discovered or health-checked.
pub trait WatchSource: Debug + Send + Sync {
    /// Returns the active configuration, if there is one. The watch compares it by address, and walks the endpoints only
    /// after a change.
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>>;

    /// Returns a receiver that is notified of each new configuration. Without one, the watch only polls.
    fn activations(&self) -> Option<watch::Receiver<()>> {
        None
    }

    /// Returns the active configuration's groups that use discovery.
    fn discovered(&self) -> Vec<DiscoveredGroup>;

    /// Returns the discovered groups of the configurations that were replaced since the last call and are still in use. It
    /// omits the one that the watcher has `seen`.
    fn take_skipped(&self, _seen: Option<&(dyn Any + Send + Sync)>) -> Vec<DiscoveredGroup> {
        Vec::new()
    }

    /// Returns the active configuration's health-checked endpoints.
    fn checked(&self) -> Vec<CheckedEndpoint>;

    /// Returns the active configuration's ejected endpoints.
    fn ejected(&self) -> Vec<EjectionReport> {
        Vec::new()
    }

    /// Compares two results of [`WatchSource::active_config`]. After `None`, the watch walks all endpoints.
    fn changes(&self, _before: &dyn Any, _after: &dyn Any) -> Option<WatchChanges> {
        None
    }

    /// Whether the active version of an API has its analytics enabled.
    fn has_analytics(&self, api: &str) -> bool;
}
