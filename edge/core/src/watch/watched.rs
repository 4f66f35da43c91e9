//! What is watched, whatever protocol endpoints speak.

use std::{any::Any, fmt::Debug, sync::Arc};

use crate::{discovery::DiscoveredGroup, health::CheckedEndpoint};

/// A configuration that changes, with endpoints that are found or checked.
pub trait Watched: Debug + Send + Sync {
    /// Returns the active configuration, if there is one. The watch compares it by address, and walks the endpoints only
    /// after a change.
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>>;

    /// The groups whose endpoints are found, in the active one.
    fn discovered(&self) -> Vec<DiscoveredGroup>;

    /// The endpoints that are checked, in the active one.
    fn checked(&self) -> Vec<CheckedEndpoint>;
}
