//! The channel selector of a flow of a message API.

use tidegate_policy::EntrypointInfo;

use super::PathPattern;

/// Selects requests by their path and their entrypoint. An empty list accepts all.
#[derive(Debug)]
pub struct ChannelSelector {
    /// Path relative to the context path.
    pub channel: PathPattern,
    /// `publish` and `subscribe`; the entrypoint must support one of them.
    pub operations: Vec<String>,
    /// Types of entrypoints.
    pub entrypoints: Vec<String>,
}

impl ChannelSelector {
    /// Returns why it rejects a request at this entrypoint, whatever its path.
    pub(super) fn mismatch(&self, entrypoint: Option<&EntrypointInfo>) -> Option<&'static str> {
        let Some(entrypoint) = entrypoint else {
            return Some("it is for another kind of API");
        };
        let is_supported = |operation: &String| match operation.as_str() {
            "publish" => entrypoint.publishes,
            "subscribe" => entrypoint.subscribes,
            _ => false,
        };
        let is_listed = |id: &String| id.eq_ignore_ascii_case(entrypoint.id);
        if !self.operations.is_empty() && !self.operations.iter().any(is_supported) {
            return Some("it is for other operations");
        }
        (!self.entrypoints.is_empty() && !self.entrypoints.iter().any(is_listed))
            .then_some("it is for other entrypoints")
    }
}
