//! Protocol-independent source of the endpoints to watch.

use std::{any::Any, fmt::Debug, sync::Arc};

use super::health_report::CheckedEndpoint;
use crate::discovery::DiscoveredGroup;

/// A live configuration with endpoints that are discovered or health-checked.
pub trait WatchSource: Debug + Send + Sync {
    /// Returns the active configuration, if there is one. The watch compares it by address, and walks the endpoints only
    /// after a change.
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>>;

    /// Returns the active configuration's groups that use discovery.
    fn discovered(&self) -> Vec<DiscoveredGroup>;

    /// Returns the active configuration's health-checked endpoints.
    fn checked(&self) -> Vec<CheckedEndpoint>;

    /// Whether the active version of an API has its analytics enabled.
    fn has_analytics(&self, api: &str) -> bool;
}
